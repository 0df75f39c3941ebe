package bench

import (
	"testing"

	"github.com/wheelmq/wheelmq/test/peer"
)

// TestLoad_Runs keeps the load generator and the null server working between benchmarks. It judges no figure.
func TestLoad_Runs(t *testing.T) {
	for _, s := range withNull(t, []*peer.Target{peer.StartTarget(t, nil)}) {
		s.warming = true
		sendLoad{size: 128, batch: 1}.round(t, s, "Single", 2000)
		sendLoad{size: 128, batch: 16}.round(t, s, "Batches", 2000)
	}
}
