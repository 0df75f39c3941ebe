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

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/ha/history"
	"github.com/wheelmq/wheelmq/test/suite"
)

var (
	rounds = flag.Int("rounds", 5, "rounds in all")
	seed   = flag.Uint64("seed", 15, "seed of the first cluster; 0 picks one")
	only   = flag.String("fault", "", "use only the faults whose names contain this text")
	plant  = flag.Bool("plant", false, "show that the checks find planted faults, and a power cut without SYNC_FLUSH")

	withClients = flag.Bool("clients", false, "add official clients: with default settings and limits on their waits, or repeating their sends")
	withLanes   = flag.Bool("lanes", false, "add lanes that open and close")
)

const roundsPerCluster = 10

func TestChaos(t *testing.T) {
	var mu sync.Mutex
	var total history.Report
	t.Cleanup(func() {
		t.Log(&total, waits.table())
		assert.False(t, *withLanes && total.Counts[history.HandedOver] == 0, "no lane has handed anything over")
	})
	*rounds = suite.Sized(2, *rounds)
	first := *seed
	if first == 0 {
		first = rand.Uint64N(1e6)
	}
	for left, next := *rounds, first; left > 0; next++ {
		s := shapeOf(next)
		faults := plan(s, *only, min(left, roundsPerCluster))
		require.False(t, next-first > 1000 && left == *rounds, "no fault has %q in its name", *only)
		if len(faults) == 0 {
			continue
		}
		left -= len(faults)
		t.Run(fmt.Sprint("seed=", next), func(t *testing.T) {
			t.Parallel()
			report := startRun(t, s, os.Getenv(soundEnv)).play(faults)
			assert.True(t, report.OK(), &report)
			mu.Lock()
			defer mu.Unlock()
			total.Add(report)
		})
	}
}

// TestPlantedFault shows that the rounds and the checker find a master that does not wait for its slaves.
func TestPlantedFault(t *testing.T) {
	require.Value(overlaid([]patch{plantedFault}))(t)
	if !*plant {
		t.Skip("runs with -plant")
	}
	r := startRun(t, shapeOf(1), os.Getenv(plantedEnv))
	r.load.Patience = 8 * time.Second // the lost messages never come
	report := r.play(plan(r.shape, "partition", 5))
	t.Log("as intended:", &report)
	// A timer could also be missing for lack of patience.
	plain := func(s string) bool { return strings.HasPrefix(s, string(history.Plain)) }
	assert.True(t, slices.ContainsFunc(report.Violations[history.Lost], plain), "no plain message was reported lost")
	assert.NotEqual(t, len(report.Violations[history.Undone]), 0, "no change was reported undone")
}

// TestHastyHeir shows that the rounds and the checker find a new master that shows what the next election takes back.
func TestHastyHeir(t *testing.T) {
	require.Value(overlaid([]patch{hastyHeir}))(t)
	if !*plant {
		t.Skip("runs with -plant")
	}
	t.Parallel()
	r := startRun(t, shapeOf(1), os.Getenv(heirEnv))
	r.load.Patience = 8 * time.Second // the skipped messages never come
	report := r.play(slices.Repeat(successions[:2], 2))
	t.Log("as intended:", &report)
	assert.NotEqual(t, len(report.Violations[history.TakenBack]), 0, "no offset was reported to change its record")
}

// TestHastyDuplicates shows that the rounds and the checker find a master that answers a duplicate before its slaves have
// the first message. The answer then names a message that the failover removes.
func TestHastyDuplicates(t *testing.T) {
	require.Value(overlaid([]patch{hastyDuplicates}))(t)
	if !*plant || !*withClients {
		t.Skip("runs with -plant and -clients")
	}
	t.Parallel()
	r := startRun(t, shapeOf(19), os.Getenv(hastyEnv))
	report := r.play(plan(r.shape, "loses its slaves", 5))
	t.Log("as intended:", &report)
	assert.True(t, len(report.Violations[history.Misnamed]) != 0, "no acknowledgement was reported to name another message")
}

// TestPowerCutWithoutSyncFlush shows that a power cut really loses what was not synced.
func TestPowerCutWithoutSyncFlush(t *testing.T) {
	if !*plant {
		t.Skip("runs with -plant")
	}
	t.Parallel()
	r := startRun(t, shapeOf(1), os.Getenv(soundEnv))
	r.load.Patience = 8 * time.Second // the lost messages never come
	report := r.play(slices.Repeat(totalPowerCuts, 2))
	t.Log("as intended:", &report)
	assert.NotEqual(t, len(report.Violations[history.Lost]), 0, "no message was reported lost")
}
