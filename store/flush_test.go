package store_test

import (
	"errors"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// The store flushes exactly at the interval and arms no timer while idle.
func TestStore_AsyncFlush_ByTheClock(t *testing.T) {
	t.Parallel()
	v := clock.NewVirtual(1_000)
	opts := options("")
	opts.Memory, opts.Clock, opts.Retention = region.NewMemory(), v, seldomCleaned()
	s := keepOpen(t, opts)
	at, armed := nextFlush(v)
	require.False(t, armed, "an idle store waits for %d", at)
	fill(t, s, 0, 3)
	await.Until(t, "the flusher waits", func() bool { at, armed = nextFlush(v); return armed })
	require.Equal(t, at, 1_500, "the flusher waits for")
	got := s.Stats()
	assert.True(t, got.FlushedOffset == 0 && got.DirtyBytes == got.MaxOffset && got.Puts == 3, "before: %+v", got)
	v.Set(1_500)
	await.Until(t, "the flush", func() bool { return s.FlushedOffset() == s.MaxCommitLogOffset() })
	for now := int64(2_000); now <= 20_000; now += 500 {
		await.Until(t, "the flusher sleeps or waits for later", func() bool { at, armed := nextFlush(v); return !armed || at > now-500 })
		v.Set(now)
	}
	await.Until(t, "the flusher sleeps", func() bool { _, armed := nextFlush(v); return !armed })
	verify(t, afterCrash(t, opts), 3)
}

// seldom is the interval of disk checks in these tests, in ms.
const seldom = 1_000_000

func seldomCleaned() store.Retention {
	r := store.DefaultRetention()
	r.IntervalMs = seldom
	return r
}

// nextFlush is the instant that the flusher waits for.
func nextFlush(v *clock.Virtual) (at int64, armed bool) {
	at, armed = v.Next()
	return at, armed && at < seldom
}

// TestStore_HalfRecords_HaveNoUnit keeps queues the same when they are rebuilt.
func TestStore_HalfRecords_HaveNoUnit(t *testing.T) {
	t.Parallel()
	for _, flag := range []int32{0x4, 0xC} {
		s := mustOpen(t, options(t.TempDir()))
		fill(t, s, 0, 2)
		half := record(2)
		half.SysFlag = flag
		res, _ := s.Put(half, nil)
		assert.True(t, res.OK() && res.QueueOffset == 0, "flag %#x: %+v", flag, res)
		fill(t, s, 2, 2)
		verify(t, s, 4)
		mustClose(t, s)
	}
}

// TestFlush_OfAFileThatRetentionDeletes must not make the store refuse everything.
func TestFlush_OfAFileThatRetentionDeletes(t *testing.T) {
	t.Parallel()
	s, _ := filledStore(t, 700)
	s.DiscardOldest()
	require.NoError(t, s.FlushLogStep(), "flush")
	require.NoError(t, s.Writable())
}

func TestFailedSync_OfAQueueIsFinal(t *testing.T) {
	t.Parallel()
	opts := memoryOptions(region.NewMemory())
	s := openIdle(t, opts)
	fill(t, s, 0, 50)
	opts.Memory.FailSyncs(store.ConsumeQueueDir, true)
	first := s.FlushStep()
	opts.Memory.FailSyncs(store.ConsumeQueueDir, false)
	second := s.FlushStep()
	assert.True(t, first != nil && errors.Is(second, store.ErrBroken), "the flushes returned %v and %v", first, second)
}

func TestFailedSync_IsFinalAndTheNextStartWritesAgain(t *testing.T) {
	t.Parallel()
	disk := region.NewMemory()
	open := func(disk *region.Memory) *store.Store { return openIdle(t, memoryOptions(disk)) }
	s := open(disk)
	fill(t, s, 0, 50)
	require.NoError(t, s.Flush())
	durable := s.FlushedOffset()
	fill(t, s, 50, 400)
	disk.FailSyncs(store.CommitLogDir, true)
	require.Error(t, s.FlushLogStep(), "the sync did not fail")
	disk.FailSyncs(store.CommitLogDir, false)
	err := s.Flush()
	require.True(t, err != nil && s.FlushedOffset() == durable, "a second sync vouches for offset %d, not %d: %v", s.FlushedOffset(), durable, err)
	require.ErrorIs(t, s.Close(), store.ErrBroken, "Close")
	s = open(disk)
	verify(t, s, 450)
	mustClose(t, s)
	s = open(disk.Crash())
	verify(t, s, 450)
	mustClose(t, s)
}
