package store_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// switches are the faults of a test.
type switches struct{ full, unsynced atomic.Bool }

func (s *switches) NoSpace() error {
	if s.full.Load() {
		return errors.New("(by a test)")
	}
	return nil
}

var errSync = errors.New("input/output error (by a test)")

func (s *switches) NoSync() error {
	if s.unsynced.Load() {
		return errSync
	}
	return nil
}

// faulty are options of a store whose disk obeys the switches.
func faulty(dir string, s *switches) store.Options {
	opts := options(dir)
	if dir == "" {
		opts.Memory = region.NewMemory()
	}
	opts.Wrap = func(fs region.FS) region.FS { return region.NewFaulty(fs, s) }
	return opts
}

func wantUnavailable(t *testing.T, res store.PutResult, words string) {
	t.Helper()
	require.True(t, res.Status == store.ServiceNotAvailable && strings.Contains(res.Reason, words), res)
}

// A simulated full disk refuses the next client put, lets internal records use the reserve, deletes nothing, and ends
// at once when the fault is removed.
func TestStore_FullByAFault(t *testing.T) {
	t.Parallel()
	for name, dir := range map[string]string{"memory": "", "disk": t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var why switches
			s := keepOpen(t, faulty(dir, &why))
			fill(t, s, 0, 10)
			why.full.Store(true)
			s.CheckSpace()
			wantUnavailable(t, putAndWait(s, 10), "no space left on the device (by a test)")
			for i := range 4 {
				rec := record(i)
				rec.Topic, rec.Internal = "own", true
				putOK(t, s, rec)
			}
			assert.Contains(t, s.Stats().DiskFull, "(by a test)")
			why.full.Store(false)
			s.CheckSpace()
			fill(t, s, 10, 10)
			verify(t, s, 20)
			assert.Equal(t, s.Stats().DiskFull, "")
		})
	}
}

// After a failed sync the store refuses all puts. Reopening it restores every acknowledged record.
func TestStore_SyncFailsByAFault(t *testing.T) {
	t.Parallel()
	for name, synced := range map[string]bool{"ASYNC_FLUSH": false, "SYNC_FLUSH": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var why switches
			broken := make(chan error, 1)
			opts := faulty("", &why)
			opts.SyncFlush, opts.FlushIntervalMs = synced, 10
			opts.OnBroken = func(err error) { broken <- err }
			s := mustOpen(t, opts)
			put := func(n int) store.PutResult { return putAndWait(s, n) }
			for i := range 4 {
				require.Equal(t, put(i).Status, store.PutOK)
			}
			require.NoError(t, s.Flush())
			why.unsynced.Store(true)
			// Under ASYNC_FLUSH it is accepted, and lost if the power goes.
			res := put(4)
			assert.NotEqual(t, res.OK(), synced, res)
			assert.ErrorContains(t, <-broken, "(by a test)")
			why.unsynced.Store(false)
			wantUnavailable(t, put(5), "input/output error (by a test)")
			assert.ErrorIs(t, s.Close(), store.ErrBroken)
			assert.ErrorIs(t, s.Writable(), store.ErrBroken)
			s = keepOpen(t, opts)
			assert.AtLeast(t, s.Queue([]byte("T"), 0).Max(), 2, "records")
			assert.Equal(t, put(6).Status, store.PutOK, "after the start")
		})
	}
}

// A store in a directory stays locked under its faults.
func TestStore_FaultyIsLocked(t *testing.T) {
	t.Parallel()
	opts := faulty(t.TempDir(), new(switches))
	keepOpen(t, opts)
	assert.ErrorIs(t, refusal(opts), store.ErrLocked)
}
