package bench

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/test/peer"
)

// TestCompare prints what a change has gained over the build in WHEELMQ_BENCH_BEFORE. A shared machine changes its speed
// from minute to minute, so the builds take turns in short rounds, and only neighbouring rounds are compared.
func TestCompare(t *testing.T) {
	requireBench(t)
	older := os.Getenv("WHEELMQ_BENCH_BEFORE")
	if older == "" {
		t.Skip("WHEELMQ_BENCH_BEFORE names no build")
	}
	after := subjectOf(peer.StartForBenchmark(t, peer.Ours, nil))
	t.Setenv("WHEELMQ_BIN", older)
	builds := [2]subject{subjectOf(peer.StartForBenchmark(t, peer.Ours, nil)), after}
	fmt.Print("\n| work | CPU µs before | after | CPU after/before: median (quartiles) | rate after/before |\n|---|---|---|---|---|\n")
	for i, w := range append(costLoads(), streamLoads()...) {
		if selected(t, w.name) {
			w.compare(t, builds, fmt.Sprint("Compare", i))
		}
	}
}

func (w workload) compare(t *testing.T, builds [2]subject, topic string) {
	var before, after, costs, rates []float64
	for pair := range sized(15, 7) {
		var got [2]sample
		for _, i := range [2]int{pair % 2, 1 - pair%2} {
			warmMemory(t)
			got[i] = w.round(t, builds[i], fmt.Sprint(topic, "_", pair), w.messages/4)
		}
		before, after = append(before, got[0].perMessage()), append(after, got[1].perMessage())
		costs, rates = append(costs, got[1].perMessage()/got[0].perMessage()), append(rates, got[1].rate()/got[0].rate())
	}
	fmt.Printf("| %s | %.2f | %.2f | %s | %s |\n", w.name, slices.Min(before), slices.Min(after), quartiles(costs), quartiles(rates))
}

func quartiles(values []float64) string {
	slices.Sort(values)
	n := len(values)
	return fmt.Sprintf("%.2f (%.2f–%.2f)", values[n/2], values[n/4], values[n-1-n/4])
}
