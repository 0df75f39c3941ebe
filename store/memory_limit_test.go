package store

import (
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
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

	assert.Equal(t, s.HeldBack(), "")
	last := fill(true)
	assert.Equal(t, last.Status, ServiceNotAvailable)
	assert.Contains(t, last.Reason, MemoryFull)
	assert.Equal(t, s.LogEnd()*100/limit, allPercent)
	assert.Contains(t, s.HeldBack(), MemoryFull)
}

func TestMemoryUse_LeavesRoomToDeliverWhatWaits(t *testing.T) {
	t.Parallel()
	const limit = 1 << 20
	opts, _ := onSmallDisk(0)
	opts.MemoryUse = func() (int64, int64) { return 0, limit }
	s := require.Value(Open(opts))(t)
	s.Start()
	defer func() { assert.NoError(t, s.Close()) }()
	put := func(topic string, internal bool) bool {
		res, _ := s.Put(&message.Record{Topic: topic, Body: make([]byte, 1000), Internal: internal}, nil)
		return res.OK()
	}
	deliver := func(n int) {
		for range n {
			require.True(t, put("T", true), "a delivery is rejected")
		}
	}

	for range 100 {
		require.True(t, put(message.TopicTimer, false))
	}
	deliver(100)
	accepted := 0
	for put(message.TopicTimer, false) {
		accepted++
	}
	deliver(accepted)
	assert.Equal(t, s.HeldBack(), "")
	assert.True(t, s.LogEnd()*100/limit >= clientsPercent-3, "delivered messages still count as waiting")
}

func TestMemoryUse_CountsFarTimersMore_AndClearedOnesNot(t *testing.T) {
	t.Parallel()
	const limit = 1 << 20
	opts, _ := onSmallDisk(0)
	opts.MemoryUse = func() (int64, int64) { return 0, limit }
	opts.FarBytes = func() int64 { return limit }
	s := require.Value(Open(opts))(t)
	s.Start()
	defer func() { assert.NoError(t, s.Close()) }()
	put := func() bool {
		res, _ := s.Put(&message.Record{Topic: message.TopicTimer, Body: make([]byte, 1000)}, nil)
		return res.OK()
	}
	for put() {
	}
	assert.Equal(t, s.LogEnd()*100/limit, clientsPercent/(2+farCopies))
	s.ForgetWaiting()
	await.Until(t, "sends to be accepted", put)
}
