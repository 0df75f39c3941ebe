package decide

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func (d Decision) Decide(*Record) Decision { return d }

func TestChain_TheFirstObjectionDecides(t *testing.T) {
	for want, chain := range map[Decision]Chain{
		Take: {}, Refuse: {Refuse, Stop, LeaveOut}, Stop: {Take, Stop, LeaveOut}, LeaveOut: {Take, Take, LeaveOut},
	} {
		assert.Equal(t, chain.Decide(nil), want, chain)
	}
}
