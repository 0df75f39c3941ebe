package store_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/internal/require"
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
	if at, armed := nextFlush(v); armed {
		t.Fatalf("an idle store waits for %d", at)
	}
	fill(t, s, 0, 3)
	require.Equal(t, awaitArmed(t, v), 1_500, "the flusher waits for")
	if got := s.Stats(); got.FlushedOffset != 0 || got.DirtyBytes != got.MaxOffset || got.Puts != 3 {
		t.Errorf("before: %+v", got)
	}
	v.Set(1_500)
	until(t, func() bool { return s.FlushedOffset() == s.MaxCommitLogOffset() })
	for now := int64(2_000); now <= 20_000; now += 500 {
		awaitQuiet(t, v, now-500)
		v.Set(now)
	}
	until(t, func() bool { _, armed := nextFlush(v); return !armed })
	crashed := opts
	crashed.Memory = opts.Memory.Crash()
	again := mustOpen(t, crashed)
	verify(t, again, 3)
	mustClose(t, again)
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

// awaitQuiet waits until the flusher sleeps or waits for an instant later than now.
func awaitQuiet(t *testing.T, v *clock.Virtual, now int64) {
	t.Helper()
	until(t, func() bool { at, armed := nextFlush(v); return !armed || at > now })
}

func awaitArmed(t *testing.T, v *clock.Virtual) (at int64) {
	t.Helper()
	until(t, func() (armed bool) { at, armed = nextFlush(v); return armed })
	return at
}

func until(t *testing.T, condition func() bool) {
	t.Helper()
	await.Until(t, "the condition", condition)
}

// TestStore_HalfRecords_HaveNoUnit keeps queues the same when they are rebuilt.
func TestStore_HalfRecords_HaveNoUnit(t *testing.T) {
	t.Parallel()
	for _, flag := range []int32{0x4, 0xC} {
		s := mustOpen(t, options(t.TempDir()))
		fill(t, s, 0, 2)
		half := record(2)
		half.SysFlag = flag
		if res, _ := s.Put(half, nil); !res.OK() || res.QueueOffset != 0 {
			t.Errorf("flag %#x: %+v", flag, res)
		}
		fill(t, s, 2, 2)
		verify(t, s, 4)
		mustClose(t, s)
	}
}
