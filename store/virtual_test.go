package store_test

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

const virtualStart = 1_900_000_000_000

func virtualOptions(dir string, at int64) (store.Options, *clock.Virtual) {
	opts := options(dir)
	v := clock.NewVirtual(at)
	opts.Clock, opts.WireClock, opts.Virtual = v, clock.Real{}, true
	return opts, v
}

// Opening a store with the other kind of clock gives a helpful error and changes nothing.
func TestVirtual_Refused_ChangesNothing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		virtual bool // the clock that created the store
		records int
		want    string // "" opens
	}{
		"virtual, empty":        {true, 0, "created with a virtual clock, now at 2030-03-17T17:46:40Z; start it with a virtual clock or use another directory"},
		"virtual, with records": {true, 700, "created with a virtual clock"},
		"real, empty":           {false, 0, ""},
		"real, with records":    {false, 1, "it has messages of the real clock; a virtual clock needs an empty directory"},
		"real, with files":      {false, 700, "it has messages of the real clock"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			real := options(dir)
			virtual, _ := virtualOptions(dir, virtualStart)
			makes, opens := real, virtual
			if c.virtual {
				makes, opens = virtual, real
			}
			s := mustOpen(t, makes)
			fill(t, s, 0, c.records)
			mustClose(t, s)
			before := fixture.Fingerprint(t, dir)
			s, err := store.Open(opens)
			if c.want == "" {
				require.NoError(t, err)
				mustClose(t, s)
				return
			}
			if !errors.Is(err, store.ErrOtherClock) || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), dir) {
				t.Fatalf("%v, want %q", err, c.want)
			}
			require.Equal(t, fixture.Fingerprint(t, dir), before, "the directory changed")
			mustClose(t, mustOpen(t, makes))
		})
	}
}

func TestVirtual_WantsAVirtualClock(t *testing.T) {
	t.Parallel()
	opts := options(t.TempDir())
	opts.Virtual = true
	require.Error(t, refusal(opts), "a store of a virtual clock was opened with the real one")
}

// A restart restores the saved virtual time, whether the new clock is earlier or later.
func TestVirtual_GoesOn(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	opts, v := virtualOptions(dir, virtualStart)
	s := mustOpen(t, opts)
	require.Equal(t, v.NowMillis(), virtualStart, "a new store moved its clock to")
	fill(t, s, 0, 2)
	v.Set(virtualStart + 7_200_000)
	mustClose(t, s)
	for _, at := range []int64{0, virtualStart, virtualStart * 2} {
		opts, v = virtualOptions(dir, at)
		s = mustOpen(t, opts)
		assert.Equal(t, v.NowMillis(), virtualStart+7_200_000, "a start at %d", at)
		mustClose(t, s)
	}
}

// After any power cut the store refuses a real clock, and the virtual clock is not behind any record or SaveClock.
func TestVirtual_PowerCut(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 9))
		disk := region.NewMemory()
		opts, v := virtualOptions("", virtualStart)
		opts.Memory = disk
		// Nobody but this test writes to the disk.
		s := openIdle(t, opts)
		kept := int64(virtualStart)
		put := 0
		for range rng.IntN(30) {
			switch rng.IntN(4) {
			case 0:
				v.Set(v.NowMillis() + rng.Int64N(5_000_000))
			case 1:
				require.NoError(t, s.SaveClock())
				kept = v.NowMillis()
			case 2:
				require.NoError(t, s.Flush())
				kept = v.NowMillis()
			default:
				s.Put(record(put), nil)
				put++
			}
		}
		left := disk.PowerCut(rng)
		mustClose(t, s)

		opts, v = virtualOptions("", rng.Int64N(2*virtualStart))
		real := options("")
		real.Memory, opts.Memory = left, left
		if _, err := store.Open(real); !errors.Is(err, store.ErrOtherClock) || !strings.Contains(err.Error(), "the store in memory") {
			t.Fatalf("seed %d: the real clock opens what is left: %v", seed, err)
		}
		s = mustOpen(t, opts)
		last := kept
		require.NoError(t, s.Scan(0, func(r *message.View) error {
			last = max(last, r.StoreTimestamp)
			return nil
		}))
		now := v.NowMillis()
		require.True(t, now >= last && now <= virtualStart+30*5_000_000, "seed %d: the clock goes on at %d, what is left needs %d", seed, now, last)
		mustClose(t, s)
	}
}

// With a virtual clock, expired files are deleted only on request, even on a full disk.
func TestVirtual_Retention(t *testing.T) {
	t.Parallel()
	for _, keep := range []bool{false, true} {
		opts, v := virtualOptions("", virtualStart)
		opts.Memory = region.NewMemory()
		opts.Retention = store.Retention{ReservedMs: 3_600_000, MaxRatio: -1, ForceRatio: -1, ForceEnabled: true, WarnRatio: 2, IntervalMs: 5, Keep: keep}
		s := openIdle(t, opts)
		fill(t, s, 0, 1500)
		require.NoError(t, s.Flush())
		v.Set(virtualStart + 100*3_600_000)
		s.CleanStep()
		deleted := s.MinCommitLogOffset() > 0
		assert.NotEqual(t, deleted, keep, "files are kept: %v, and were deleted by their age: %v", keep, deleted)
		if s.DeleteExpired(); keep {
			s.CleanStep()
		}
		assert.NotEqual(t, s.MinCommitLogOffset(), 0, "nothing was deleted on request")
		mustClose(t, s)
	}
}
