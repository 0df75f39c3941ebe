package decide

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func (d Decision) Decide(*Record) Decision { return d }

func TestChain_TheFirstObjectionDecides(t *testing.T) {
	for chain, want := range map[Chain]Decision{
		{}: Take, {Denial: Refuse}: Refuse, {Lane: Stop}: Stop, {Expiry: LeaveOut}: LeaveOut,
		{Refuse, Stop, LeaveOut}: Refuse, {Take, Stop, LeaveOut}: Stop, {Take, Take, LeaveOut}: LeaveOut,
	} {
		assert.Equal(t, chain.Decide(nil), want, chain)
		assert.Equal(t, chain.Empty(), (want == Take), chain)
	}
}
