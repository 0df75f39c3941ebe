package store

import (
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestMemoryUse_RejectsClientsFirst_AndRecovers(t *testing.T) {
	t.Parallel()
	const limit = 1 << 20
	var used atomic.Int64
	opts, _ := onSmallDisk(0)
	opts.MemoryUse = func() (int64, int64) { return used.Load(), limit }
	s := require.Value(Open(opts))(t)
	s.Start()
	defer func() { assert.NoError(t, s.Close()) }()
	fill := func(internal bool) (last PutResult) {
		for i := 0; i < 2000 && last.OK(); i++ {
			last = putTo(s, 0, internal)
		}
		return last
	}

	used.Store(limit)
	assert.Contains(t, fill(false).Reason, MemoryFull)
	assert.Equal(t, s.LogEnd()*100/limit, 100/leastShare, "the share of the log in a process that is large for other reasons")

	used.Store(0) // as on a system that does not report it
	await.Until(t, "sends to be accepted", func() bool { return putTo(s, 0, false).OK() })
	assert.Contains(t, fill(false).Reason, MemoryFull)
	assert.Equal(t, s.LogEnd()*100/limit, clientsPercent)
	s.CheckSpace()
	assert.Contains(t, s.Stats().DiskFull, MemoryFull, "after a check of the disk")

	last := fill(true)
	assert.Equal(t, last.Status, ServiceNotAvailable)
	assert.Contains(t, last.Reason, MemoryFull)
	assert.Equal(t, s.LogEnd()*100/limit, allPercent)
}
