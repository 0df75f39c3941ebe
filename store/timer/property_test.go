package timer_test

import (
	"errors"
	"maps"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

// TestTimeline_IsASortedList compares a Timeline with a list under all operations, including power cuts.
func TestTimeline_IsASortedList(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		choice := rapid.Uint32()
		pick := func(n int) int { return int(choice.Draw(t, "choice") % uint32(n)) }
		require.NoError(t, live(pick, rapid.Uint64().Draw(t, "seed"), "", 20+pick(200)))
	})
}

// TestTimeline_ManyPowerCuts does the same for longer, from seeds.
func TestTimeline_ManyPowerCuts(t *testing.T) {
	t.Parallel()
	for seed := range uint64(12) {
		require.NoError(t, live(rand.New(rand.NewPCG(seed, 3)).IntN, seed, "", 400), "seed %d", seed)
	}
}

// TestTimeline_PlantedMistakesAreFound shows that the comparison can fail.
func TestTimeline_PlantedMistakesAreFound(t *testing.T) {
	t.Parallel()
	for _, plant := range []string{"no sync", "saved before synced", "files go before the checkpoint"} {
		t.Run(plant, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(60) {
				if live(rand.New(rand.NewPCG(seed, 3)).IntN, seed, plant, 600) != nil {
					return
				}
			}
			t.Error("nobody noticed")
		})
	}
}

// live runs a number of random steps.
func live(pick func(n int) int, seed uint64, plant string, steps int) error {
	w, err := newWorld(pick, seed, plant)
	if err != nil {
		return err
	}
	for range steps {
		if err := w.step(); err != nil {
			return err
		}
	}
	w.disk.SetLimit(0)
	return errors.Join(w.checkAll(w.tl, &w.model), w.failed)
}

// TestTimeline_DeliversWhatASortedListWould drives a Timeline at random, with ends and restarts,
// and compares with the log.
func TestTimeline_DeliversWhatASortedListWould(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 1))
		disk := region.NewMemory()
		var log []logged
		d := startDriver(t, disk, &log, rapid.SampledFrom([]int{4096, 16_384, 65_536}).Draw(t, "chunk"))
		before := map[int64]bool{}
		t.Repeat(map[string]func(*rapid.T){
			"send": func(t *rapid.T) {
				send(rng, &log, d.now, rapid.IntRange(1, 100).Draw(t, "n"))
				require.NoError(t, d.take())
			},
			"deliver": func(t *rapid.T) {
				require.NoError(t, d.deliver(d.now+rapid.SampledFrom([]int64{1, 600, 4000, 40_000, 200_000}).Draw(t, "by")))
			},
			"save": func(*rapid.T) { require.NoError(t, d.save()) },
			"restart": func(t *rapid.T) {
				maps.Copy(before, d.done)
				require.NoError(t, d.tl.Close())
				again := newDriver(disk, &log, d.chunk)
				again.now = d.now
				if rapid.IntRange(0, 3).Draw(t, "state") == 0 {
					require.NoError(t, disk.Remove(checkpoint))
				}
				require.NoError(t, again.open(anyEnd))
				d = again
				require.NoError(t, d.take())
			},
		})
		require.NoError(t, d.deliver(d.now+100*86_400))
		require.NoError(t, d.complete(before))
		s := d.tl.Stats()
		require.True(t, s.Entries() == 0 && s.Damaged == 0, s)
		require.NoError(t, d.tl.Close())
	})
}
