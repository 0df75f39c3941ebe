package chaos

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/test/ha/history"
)

var (
	rounds = flag.Int("rounds", 5, "rounds in all")
	seed   = flag.Uint64("seed", 1, "seed of the first group; 0 picks one")
	only   = flag.String("fault", "", "use only the faults whose names contain this text")
	plant  = flag.Bool("plant", false, "build a broker with a planted fault and run TestPlantedFault")
)

const roundsPerGroup = 10

func TestChaos(t *testing.T) {
	var mu sync.Mutex
	var total history.Report
	t.Cleanup(func() { t.Log(&total) })
	first := *seed
	if first == 0 {
		first = rand.Uint64N(1e6)
	}
	for left, next := *rounds, first; left > 0; left, next = left-roundsPerGroup, next+1 {
		t.Run(fmt.Sprint("seed=", next), func(t *testing.T) {
			t.Parallel()
			faults := plan(t, next, *only, min(left, roundsPerGroup))
			report := startRun(t, next, os.Getenv(soundEnv)).play(faults)
			if !report.OK() {
				t.Error(&report)
			}
			mu.Lock()
			defer mu.Unlock()
			total.Add(report)
		})
	}
}

// TestPlantedFault shows that the rounds and the checker find a master that does not wait for its slaves.
func TestPlantedFault(t *testing.T) {
	if _, err := plantedSource(); err != nil {
		t.Fatal(err)
	}
	if !*plant {
		t.Skip("runs with -plant")
	}
	r := startRun(t, 1, os.Getenv(plantedEnv))
	r.load.Patience = 8 * time.Second // the lost messages never come
	report := r.play(plan(t, 1, "partition", 5))
	t.Log("as intended:", &report)
	// A timer could also be missing for lack of patience.
	plain := func(s string) bool { return strings.HasPrefix(s, string(history.Plain)) }
	if !slices.ContainsFunc(report.Violations[history.Lost], plain) {
		t.Error("no plain message was reported lost")
	}
}

// plan draws n faults whose names contain a text. It takes one of each family before it takes a second.
func plan(t *testing.T, seed uint64, text string, n int) (faults []fault) {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 2))
	for len(faults) < n {
		for _, i := range random.Perm(len(families)) {
			family := slices.DeleteFunc(slices.Clone(families[i]), func(f fault) bool { return !strings.Contains(f.name, text) })
			if len(family) > 0 {
				faults = append(faults, family[random.IntN(len(family))])
			}
		}
		if len(faults) == 0 {
			t.Fatalf("no fault has %q in its name", text)
		}
	}
	return faults[:n]
}
