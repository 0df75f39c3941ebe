package store_test

import (
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

// countedDisk counts the syncs of one file or directory.
type countedDisk struct {
	region.FS
	syncs atomic.Int64
}

type countedRegion struct {
	region.Region
	disk *countedDisk
}

func (d *countedDisk) Open(name string, size int) (region.Region, error) {
	r, err := d.FS.Open(name, size)
	return countedRegion{r, d}, err
}

func (r countedRegion) Sync(from, to int) error {
	r.disk.syncs.Add(1)
	return r.Region.Sync(from, to)
}

func (d *countedDisk) SyncDir(dir string) error {
	d.syncs.Add(1)
	return d.FS.SyncDir(dir)
}

// A sync may take 10 ms, so recovery must not sync thousands of queues one by one.
func TestRecovery_OfManyQueues_DoesNotSyncEach(t *testing.T) {
	t.Parallel()
	const queues = 400
	memory := region.NewMemory()
	opts := memoryOptions(memory)
	s := openIdle(t, opts) // nothing may write while Killed copies the files
	put := func(n int) {
		for i := range n {
			rec := record(0)
			rec.QueueID = int32(i)
			putOK(t, s, rec)
		}
	}
	put(queues / 2)
	require.NoError(t, s.Flush())
	put(queues) // half of them have files that the checkpoint knows nothing of
	disk := &countedDisk{FS: memory.Killed()}
	mustClose(t, s)
	opts.Memory, opts.FS = nil, disk
	s = keepOpen(t, opts)
	assert.Equal(t, len(s.Queues("T")), queues, "queues are there")
	for _, q := range s.Queues("T") {
		want := int64(1)
		if q.QueueID() < queues/2 {
			want = 2
		}
		require.Equal(t, q.Max(), want, "queue %d", q.QueueID())
	}
	assert.AtMost(t, disk.syncs.Load(), queues/4, "a start with %d queues took this many syncs", queues)
}
