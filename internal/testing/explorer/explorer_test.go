// Package explorer runs random sequences of operations on complete servers, and compares what clients and operators see with
// a model of the manual. It has only tests; test/README.md says how to run and extend them.
package explorer

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

var (
	histories = flag.Uint64("histories", 12, "the number of histories")
	firstSeed = flag.Uint64("seed", 1, "the seed of the first history; 0 draws one")
	only      = flag.String("only", "", "play only histories whose start has this `trait`, such as bucket")
	failures  = flag.Int64("failures", 1, "start no history after this many have failed")
	attempts  = flag.Int("shrink", 200, "the number of shorter histories to try for each failure")
	patience  = flag.Duration("patience", await.Patience, "how long to wait for what the model expects")
)

const (
	// workers exceeds the cores, because a history waits for the servers' own pauses much of its time.
	workers = 6
	// shrinkPatience is short, because the verdict is in before the shrinking begins.
	shrinkPatience = 2 * time.Second
)

func TestHistories_KeepTheManualsPromises(t *testing.T) {
	fixture.CollectRarely()
	starts := func(f feature) bool { return traits(strings.Fields(f.start)).has(*only) }
	require.True(t, *only == "" || slices.ContainsFunc(slices.Concat(sendFeatures, eventFeatures), starts), "no start has the trait %q", *only)
	first := *firstSeed
	if first == 0 {
		first = uint64(rand.Uint32())
	}
	var drawn, started atomic.Uint64
	var failed atomic.Int64
	var running sync.WaitGroup
	defer running.Wait()
	for range workers {
		at := newSite(t)
		running.Go(func() {
			for n := started.Add(1); n <= *histories && failed.Load() < *failures; n = started.Add(1) {
				seed := first + drawn.Add(1) - 1
				for *only != "" && !draw(seed)[0].has(*only) {
					seed = first + drawn.Add(1) - 1
				}
				if got := play(at, draw(seed), *patience); got.promise != "" && failed.Add(1) <= *failures {
					// Shrinking can take minutes, and a run that is stopped meanwhile must still name the failure.
					fmt.Fprintf(os.Stderr, "-seed %d: not true that %s: %s; shrinking\n", seed, got.promise, got.detail)
					short := shrink(at, got)
					t.Errorf("-seed %d -histories 1: not true that %s: %s\n%s", seed, short.promise, short.detail, strings.Join(short.told, "\n"))
				}
			}
		})
	}
}

func newSite(t *testing.T) site {
	return site{dir: t.TempDir(), port: require.Value(freeport.Take(portsOfSite))(t)}
}

// shrink drops steps, and then traits of steps, as long as the history breaks the same promise.
func shrink(at site, best outcome) outcome {
	left := *attempts
	try := func(steps []step) {
		left--
		if left < 0 {
			return
		}
		if got := play(at, steps, min(*patience, shrinkPatience)); got.promise == best.promise {
			best = got
		}
	}
	for _, size := range []int{16, 8, 4, 2, 1, 1} {
		for end := len(best.steps); end > size; end = min(end-size, len(best.steps)) {
			try(slices.Concat(best.steps[:end-size], best.steps[end:]))
		}
	}
	for i := 0; i < len(best.steps); i++ {
		for _, trait := range best.steps[i].traits {
			if steps := slices.Clone(best.steps); i < len(steps) {
				steps[i].traits = steps[i].without(trait)
				try(steps)
			}
		}
	}
	return best
}
