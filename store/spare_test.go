package store_test

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// slowLogDir blocks the creation of commit log files at its last step, once it is armed.
type slowLogDir struct {
	region.FS
	armed, blocked atomic.Bool
	released       chan struct{}
}

func (d *slowLogDir) SyncDir(dir string) error {
	if dir == store.CommitLogDir && d.armed.Load() {
		d.blocked.Store(true)
		<-d.released
	}
	return d.FS.SyncDir(dir)
}

func TestPut_DoesNotWaitForTheNextLogFile(t *testing.T) {
	t.Parallel()
	disk := &slowLogDir{released: make(chan struct{})}
	opts := options(t.TempDir())
	opts.Wrap = func(fs region.FS) region.FS {
		disk.FS = fs
		return disk
	}
	s := openIdle(t, opts)
	defer mustClose(t, s)
	release := sync.OnceFunc(func() { close(disk.released) })
	defer release()
	fill(t, s, 0, 1) // creates the first file
	disk.armed.Store(true)
	require.NoError(t, s.Start())
	await.Until(t, "the creation of the second file", disk.blocked.Load)

	const third = 100 // records in a third of a file
	await.Receive(t, "puts during the creation", await.Go(func() bool {
		for n := 1; n < third; n++ {
			result, _ := s.Put(record(n), nil)
			assert.True(t, result.OK(), result)
		}
		return true
	}))
	release()
	fill(t, s, third, 3*third)
	verify(t, s, 4*third)
}
