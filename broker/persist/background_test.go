package persist_test

import (
	"fmt"
	"io/fs"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
)

type heldRequest chan error

func (r heldRequest) HoldReply() func(error) { return func(err error) { r <- err } }

func TestBackground_ReleasesAChangeOnlyWhenAWriteHasIt(t *testing.T) {
	t.Parallel()
	var version, saved atomic.Int64
	b := persist.NewBackground(func() error {
		saved.Store(version.Load())
		return nil
	})
	await.Together(16, func(worker int) {
		row, request := fmt.Sprint(worker), make(heldRequest, 1)
		for range 200 {
			var mine int64
			b.Change(row, func() bool {
				mine = version.Add(1)
				return true
			})
			if write := b.Unsaved(row); write != nil {
				write.HoldOrFail(request, fs.ErrInvalid)
				assert.NoError(t, <-request)
			}
			assert.AtMost(t, mine, saved.Load())
		}
	})
}

func TestBackground_FailsOnlyTheRequestsThatNeedTheFile(t *testing.T) {
	t.Parallel()
	result := make(chan error)
	b := persist.NewBackground(func() error { return <-result })
	assert.True(t, b.Change("logged", func() bool { return false }) == nil)
	write := b.Change("new", func() bool { return true })
	assert.True(t, b.Unsaved("logged") == nil, "another row waits")
	lenient, strict := make(heldRequest, 1), make(heldRequest, 1)
	write.Hold(lenient)
	write.HoldOrFail(strict, fs.ErrInvalid)
	assert.Equal(t, len(lenient)+len(strict), 0)

	result <- fs.ErrPermission
	assert.NoError(t, <-lenient)
	assert.ErrorIs(t, <-strict, fs.ErrInvalid)
	assert.ErrorIs(t, write.Wait(), fs.ErrPermission)
	write.HoldOrFail(strict, fs.ErrInvalid)
	assert.ErrorIs(t, <-strict, fs.ErrInvalid, "after the end of the write")
}

// The running write may have read the table before the change, so only the next one saves it.
func TestBackground_AChangeDuringAWriteStaysUnsavedUntilTheNext(t *testing.T) {
	t.Parallel()
	begun, finish := make(chan struct{}), make(chan error)
	b := persist.NewBackground(func() error {
		begun <- struct{}{}
		return <-finish
	})
	save := func() bool { return true }
	b.Change("first", save)
	<-begun
	second := b.Change("second", save)

	finish <- nil
	<-begun
	assert.True(t, b.Unsaved("first") == nil, "the first row is saved")
	assert.True(t, b.Unsaved("second") == second, "the second row waits for its own write")
	finish <- nil
	assert.NoError(t, b.Wait())
}

func TestBackground_RequireFailsUntilAWriteHasSucceeded(t *testing.T) {
	t.Parallel()
	result := make(chan error)
	b := persist.NewBackground(func() error { return <-result })
	b.Change("new", func() bool { return true })
	result <- fs.ErrPermission
	await.Until(t, "the end of the failed write", func() bool { return b.Unsaved("new") == nil })

	retry := make(heldRequest, 1)
	assert.ErrorIs(t, b.Require("new", retry, fs.ErrInvalid), fs.ErrInvalid, "a row that only memory has")
	assert.NoError(t, b.Require("old", retry, fs.ErrInvalid), "another row")
	result <- nil // the rejected request has started this write
	<-retry
	assert.NoError(t, b.Require("new", retry, fs.ErrInvalid), "after the row is saved")
}
