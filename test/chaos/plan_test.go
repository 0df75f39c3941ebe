package chaos

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// shape is the set-up of a cluster.
type shape struct {
	seed        uint64
	controllers int
	// combined servers are each a name server, a controller, a broker and a proxy. With -clients they get Go clients
	// for gRPC, and also Java's clients if java is set.
	combined, java bool
	twoGroups      bool
	// once adds, with -clients, producers that repeat their sends. They replace the clients with default settings.
	once      bool
	syncFlush bool
	// relay also adds consumers of the Go client for remoting.
	relay bool
}

// shapeOf chooses by the seed's last digit, so ten clusters in a row have every shape.
func shapeOf(seed uint64) shape {
	s := shape{seed: seed, controllers: 1, syncFlush: seed%3 == 0}
	switch seed % 10 {
	case 2:
		s.combined, s.java = true, true
	case 6:
		s.combined = true
	case 3, 7:
		s.combined, s.twoGroups = true, true
	case 9:
		s.combined, s.twoGroups = true, true
		s.once = true
	case 4, 8:
		s.controllers = 3
	case 5:
		s.relay = true
	case 0:
		s.relay, s.controllers = true, 3
	}
	return s
}

// families returns the faults under which a cluster of this shape must keep its promises.
func (s shape) families() [][]fault {
	if testing.Short() {
		return [][]fault{kills, partitions} // these need no overlay
	}
	power := powerCuts
	if s.syncFlush {
		power = slices.Concat(powerCuts, totalPowerCuts, totalPowerCuts)
	}
	switch {
	case s.once:
		return [][]fault{lostAnswers, doubtfulKeys, newHomes, groupFaults, power}
	case s.twoGroups:
		return [][]fault{drains, drains, groupFaults, groupFaults, power, lostMajorities}
	case s.combined:
		return [][]fault{endedServers, cutOffServers, cutOffServers, silentServers, pairs, lostMajorities}
	}
	return [][]fault{kills, successions, freezes, partitions, fullDisks, clockSteps, pairs, power, damages, deletions, lostMajorities}
}

// plan draws n faults whose names contain a text, or none. It takes one of each family before it takes a second.
func plan(s shape, text string, n int) (faults []fault) {
	random, families := rand.New(rand.NewPCG(s.seed, 2)), s.families()
	for len(faults) < n {
		for _, i := range random.Perm(len(families)) {
			family := slices.DeleteFunc(slices.Clone(families[i]), func(f fault) bool { return !strings.Contains(f.name, text) })
			if len(family) > 0 {
				faults = append(faults, family[random.IntN(len(family))])
			}
		}
		if len(faults) == 0 {
			return nil
		}
	}
	return faults[:n]
}
