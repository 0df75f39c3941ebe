package store_test

import (
	"errors"
	"testing"

	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestFailedSync_OfAQueueIsFinal(t *testing.T) {
	t.Parallel()
	opts := options("")
	opts.Memory = region.NewMemory()
	s, err := store.Open(opts)
	require.NoError(t, err)
	fill(t, s, 0, 50)
	opts.Memory.FailSyncs(store.ConsumeQueueDir, true)
	first := s.FlushStep()
	opts.Memory.FailSyncs(store.ConsumeQueueDir, false)
	if second := s.FlushStep(); first == nil || !errors.Is(second, store.ErrBroken) {
		t.Errorf("the flushes returned %v and %v", first, second)
	}
}

func TestFailedSync_IsFinalAndTheNextStartWritesAgain(t *testing.T) {
	t.Parallel()
	disk := region.NewMemory()
	open := func(disk *region.Memory) *store.Store {
		opts := options("")
		opts.Memory = disk
		s, err := store.Open(opts)
		require.NoError(t, err)
		return s
	}
	s := open(disk)
	fill(t, s, 0, 50)
	require.NoError(t, s.Flush())
	durable := s.FlushedOffset()
	fill(t, s, 50, 400)
	disk.FailSyncs(store.CommitLogDir, true)
	require.Error(t, s.FlushLogStep(), "the sync did not fail")
	disk.FailSyncs(store.CommitLogDir, false)
	if err := s.Flush(); err == nil || s.FlushedOffset() != durable {
		t.Fatalf("a second sync vouches for offset %d, not %d: %v", s.FlushedOffset(), durable, err)
	}
	require.ErrorIs(t, s.Close(), store.ErrBroken, "Close")
	s = open(disk)
	verify(t, s, 450)
	mustClose(t, s)
	s = open(disk.Crash())
	verify(t, s, 450)
	mustClose(t, s)
}
