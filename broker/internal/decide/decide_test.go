package decide

import (
	"testing"
)

func (d Decision) Decide(*Record) Decision { return d }

func TestChain_TheFirstObjectionDecides(t *testing.T) {
	for chain, want := range map[Chain]Decision{
		{}: Take, {Denial: Refuse}: Refuse, {Lane: Stop}: Stop, {Expiry: LeaveOut}: LeaveOut,
		{Refuse, Stop, LeaveOut}: Refuse, {Take, Stop, LeaveOut}: Stop, {Take, Take, LeaveOut}: LeaveOut,
	} {
		if got := chain.Decide(nil); got != want || chain.Empty() != (want == Take) {
			t.Errorf("%v decides %d, want %d; empty: %t", chain, got, want, chain.Empty())
		}
	}
}
