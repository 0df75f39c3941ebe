package bench

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// serialParts recognizes, by a function on the stack, the work that only one core at a time can do. The first match counts.
// Goroutines that are not listed here or in parallelWork count as serial too, but a new global lock must be added.
var serialParts = []struct {
	name     string
	function *regexp.Regexp
}{
	{"timer loop", regexp.MustCompile(`due\.\(\*Loop\)\.Run`)},
	{"append lock", regexp.MustCompile(`store\.\(\*Store\)\.put(One|Batch|Group)\b`)},
	{"task queue of the long polls", regexp.MustCompile(`longpoll\.\(\*pool\)\.(push|take)\b`)},
	// Builds before the partitioning had one mutex and two workers.
	{"long-poll mutex and workers", regexp.MustCompile(`longpoll\.\(\*Service\)\.(hold|resumePulls|worker)\b`)},
	{"key index", regexp.MustCompile(`store\.\(\*index\)\.run`)},
	{"page preparation", regexp.MustCompile(`\.prepareLoop`)},
	{"flushing", regexp.MustCompile(`\.flushLoop`)},
}

var (
	// parallelWork runs on as many goroutines as there are cores.
	parallelWork = regexp.MustCompile(`gnet/v2\.\(\*eventloop\)|longpoll\.\(\*Service\)\.work\b|server\.\(\*pool\)`)
	ownCode      = regexp.MustCompile(`wheelmq/`) // other stacks belong to Go's scheduler and garbage collector
)

// TestSerialFraction prints the shares of the server's CPU time, including the kernel's, that it spends under a broker-wide lock or
// on a single goroutine. The parts run beside each other, so the largest one limits the number of cores that a load can use.
func TestSerialFraction(t *testing.T) {
	requireBench(t)
	plain := sendLoad{size: steadyBody, batch: 1}.request
	for _, l := range []countedLoad{
		{name: "a send", messages: 150_000, prepare: sends(1, 1, plain)},
		{name: "pipelined sends", messages: 800_000, prepare: sends(depth, 1, plain)},
		{name: "a delivery to 20 groups", messages: 8000, prepare: deliveries},
		{name: "a due timer", messages: 600_000, prepare: sendsUntilDelivered(5*time.Second, timersOnWholeSeconds)},
	} {
		if !selected(t, l.name) {
			continue
		}
		t.Run(l.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "cpu")
			t.Run("load", func(t *testing.T) { // the server writes its profile when it stops
				target := startProfiled(t, path)
				warmMemory(t)
				l.ready(t, target)()
			})
			serial, total := serialSeconds(t, path)
			fmt.Printf("%s: %.1f %% of %.1f µs are serial%s\n",
				l.name, 100*serial.sum()/total, 1e6*total/float64(l.messages), serial.top(len(serial), total/100))
		})
	}
}

// startProfiled starts our server with a CPU profile of its whole run.
func startProfiled(t *testing.T, path string) *peer.Target {
	wrapBinary(t, fmt.Sprintf(`exec '%s' "$@" --cpu-profile '%s'`, require.Value(peer.Binary())(t), path))
	return peer.StartForBenchmark(t, peer.Ours, nil)
}

func serialSeconds(t *testing.T, profile string) (serial tally, total float64) {
	traces := require.Value(exec.CommandContext(t.Context(), "go", "tool", "pprof", "-traces", "-unit=s", profile).Output())(t)
	serial = tally{}
	stacks := regexp.MustCompile(`(?m)^-+\+-+\n`).Split(string(traces), -1)[1:]
	for _, stack := range slices.DeleteFunc(stacks, func(s string) bool { return s == "" }) {
		seconds := require.Value(time.ParseDuration(strings.Fields(stack)[0]))(t).Seconds()
		total += seconds
		if part := serialPartOf(stack); part != "" {
			serial[part] += seconds
		}
	}
	return serial, total
}

func serialPartOf(stack string) string {
	for _, part := range serialParts {
		if part.function.MatchString(stack) {
			return part.name
		}
	}
	if parallelWork.MatchString(stack) || !ownCode.MatchString(stack) {
		return ""
	}
	return "other goroutines"
}
