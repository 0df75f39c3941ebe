package store_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// steppedClock is a virtual clock beside a wall clock that a test steps.
type steppedClock struct {
	*clock.Virtual
	ahead atomic.Int64
}

func (c *steppedClock) WallMillis() int64 { return c.NowMillis() + c.ahead.Load() }

func TestTimestamps_SearchesSkipNothingAfterSteps(t *testing.T) {
	t.Parallel()
	const minute = 60_000
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 1))
		c := &steppedClock{Virtual: clock.NewVirtual(1_800_000_000_000)}
		opts := options("")
		opts.Memory, opts.Clock = region.NewMemory(), c
		opts.Following, opts.CommitLogFileSize = true, followedFileSize
		opts.Retention = store.Retention{Keep: true}
		opts.MaxHashSlotNum, opts.MaxIndexNum, opts.MaxMsgsNumBatch = 8, 30, 1000
		s := mustOpen(t, opts)
		require.NoError(t, s.Lead())
		var stamps []int64
		for range 80 {
			c.Set(c.NowMillis() + 1 + random.Int64N(minute))
			switch random.IntN(12) {
			case 0:
				c.ahead.Add(-(2 + random.Int64N(30)) * minute)
			case 1:
				c.ahead.Add(random.Int64N(30) * minute)
			case 2:
				s = reopen(t, s, opts)
				require.NoError(t, s.Lead())
			}
			rec := record(0)
			rec.Properties = message.PropertyAppend(nil, message.PropertyKeys, "k")
			res, _ := s.Put(rec, nil)
			require.Equal(t, res.StoreTimestamp, c.WallMillis(), "seed %d: the timestamp", seed)
			stamps = append(stamps, res.StoreTimestamp)
		}
		slave := follower(t, region.NewMemory())
		copyLog(t, slave, s, 0)
		require.NoError(t, slave.Lead())
		c.Set(c.NowMillis() + 10_000*minute)
		for _, at := range stamps {
			want := int64(slices.IndexFunc(stamps, func(stamp int64) bool { return stamp >= at }))
			got := s.OffsetByTime(s.Queue([]byte("T"), 0), at, false)
			require.Equal(t, got, want, "seed %d: the first offset since %d", seed, at)
			got = slave.OffsetByTime(slave.Queue([]byte("T"), 0), at, false)
			require.Equal(t, got, want, "seed %d: on the slave the first offset since %d", seed, at)
			within := slices.DeleteFunc(slices.Clone(stamps), func(stamp int64) bool { return stamp < at || stamp > at+minute })
			offsets := found(s, store.KeyQuery{Topic: "T", Key: "k", MaxNum: math.MaxInt32, Begin: at, End: at + minute})
			require.Len(t, offsets, len(within), "seed %d: records in the minute from %d", seed, at)
		}
		mustClose(t, s)
		mustClose(t, slave)
	}
}

func TestOffsetByTime_NowIsNotTheRoundBeforeAStepBack(t *testing.T) {
	t.Parallel()
	const hour = 3_600_000
	c := &steppedClock{Virtual: clock.NewVirtual(1_800_000_000_000)}
	opts := options(t.TempDir())
	opts.Clock = c
	s := keepOpen(t, opts)
	before := c.WallMillis()
	s.Put(record(0), nil)
	c.ahead.Store(-2 * hour)
	q := s.Queue([]byte("T"), 0)
	for stored := range 2 {
		assert.Equal(t, s.OffsetByTime(q, c.WallMillis(), false), 1, "with %d new records, now is offset", stored)
		assert.Equal(t, s.OffsetByTime(q, before, false), 0, "with %d new records, the first one's time is offset", stored)
		s.Put(record(0), nil)
	}
}

func TestTimestamps_OfAnEarlierVersionAreFoundByWallTime(t *testing.T) {
	t.Parallel()
	for _, offset := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
		opts := options(t.TempDir())
		opts.MaxHashSlotNum, opts.MaxIndexNum = 8, 30
		now := time.Now().UnixMilli()
		opts.Clock = clock.NewVirtual(now - offset.Milliseconds())
		s := mustOpen(t, opts)
		rec := record(0)
		rec.Properties = message.PropertyAppend(nil, message.PropertyKeys, "k")
		s.Put(rec, nil)
		mustClose(t, s)

		file := filepath.Join(t.TempDir(), "clock.json")
		require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, `{"wallOffset":%d}`, offset), 0o600))
		// The second start no longer has the earlier version's clock file.
		for _, c := range []clock.Clock{clock.OpenTimeline(clock.TimelineOptions{File: file, Log: opts.Log}), clock.Real{}} {
			opts.Clock = c
			s = mustOpen(t, opts)
			s.Put(record(0), nil)
			got := s.OffsetByTime(s.Queue([]byte("T"), 0), now-60_000, false)
			assert.Equal(t, got, 0, "offset %v: a minute ago is offset", offset)
			offsets := found(s, store.KeyQuery{Topic: "T", Key: "k", MaxNum: 1, Begin: now - 60_000, End: now + 60_000})
			assert.Len(t, offsets, 1, "offset %v: the key is not found", offset)
			mustClose(t, s)
		}
	}
}

// Store timestamps sit out a clock that is less than a second behind after a restart, even if the last record ends a
// file.
func TestStoreTimestamps_SmallSetbackAcrossRestarts(t *testing.T) {
	t.Parallel()
	const now, ahead = 1_800_000_000_000, 900
	for name, records := range map[string]int{"a record": 1, "a few files": 700, "a full file": 264} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			opts := options(t.TempDir())
			opts.Clock = clock.NewVirtual(now + ahead)
			s := mustOpen(t, opts)
			fill(t, s, 0, records)
			mustClose(t, s)
			for _, at := range []int64{now, now + ahead/2, now + 2*ahead} {
				opts.Clock = clock.NewVirtual(at)
				s = mustOpen(t, opts)
				want := max(at, now+ahead)
				got := putOK(t, s, record(records)).StoreTimestamp
				assert.True(t, got == want, "a clock at %d stamps with %d, want %d", at-now, got-now, want-now)
				records++
				mustClose(t, s)
			}
		})
	}
}
