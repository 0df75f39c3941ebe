package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// nextWithPeers returns the action of a broker without a controller, and the broker that causes it.
func nextWithPeers(own *Status, group []peer) (action, *peer) {
	master, superior := masterOf(group), find(group, func(other peer) bool { return supersedes(&other.Status, own) })
	switch {
	case own.Role != Slave && superior != nil:
		return stepDown, superior
	case own.Role == Master:
		return keepLeading, nil
	case own.Role == Unknown:
		return lead, nil
	case master != nil && master.native && master.Compare(own) < 0:
		return announce, master
	case master != nil:
		return follow, master
	case find(group, func(other peer) bool { return other.addr == own.MasterAddress }) != nil:
		return unfollow, nil // its master has stepped down; one that was too slow to answer keeps its slave
	}
	return wait, nil
}

// find returns the first match, or nil.
func find(group []peer, match func(peer) bool) *peer {
	if i := slices.IndexFunc(group, match); i >= 0 {
		return &group[i]
	}
	return nil
}

// masterOf returns the master of the highest rank, or nil.
func masterOf(group []peer) *peer { return find(group, func(p peer) bool { return p.Role == Master }) }

// supersedes reports whether a master, running or starting, must give way after hearing from another broker.
func supersedes(other, own *Status) bool {
	sameLog := other.LogID == own.LogID
	// A restored master believes only its bucket: the loser of two restores at once names a generation that nobody has.
	restored := own.Role != Slave && own.Generation > 0 && own.Epoch == 0
	if other.Outranked.Generation > own.Generation && related(other, own) && !restored {
		return true
	}
	if order := other.Compare(own); order != 0 {
		return order > 0 && (sameLog || other.Role == Master)
	}
	// Two slaves were promoted at once, or a copy of the master's store was started.
	return sameLog && other.Role == Master && (own.Role != Master || (own.Epoch > 0 && other.Address < own.Address))
}

// related reports whether the broker at a remembered address belongs to the group; another installation may have taken
// the address. An empty log has no ID of the group yet, and must still hear of a generation.
func related(other, own *Status) bool {
	if other.latest() == 0 {
		return other.LogID == own.LogID
	}
	return other.Cluster == own.Cluster && (other.LogID == own.LogID || (own.LogID != "" && own.MaxOffset == 0))
}

// replacesControllers reports whether the group of a broker with controllers has gone on without them. Within one
// generation that happens if only some of its brokers have returned to the controllers.
func replacesControllers(other, own *Status) bool {
	serves := other.Role == Master || other.Follows()
	goesOn := other.Generation > own.Generation || (own.Generation > 0 && other.Generation == own.Generation && serves)
	return related(other, own) && (other.Outranked.Generation > own.latest() || (other.Mode != Controlled && goesOn))
}

func slavesOf(group []peer) (addrs []string) {
	for _, p := range group {
		if p.Role == Slave {
			addrs = append(addrs, p.addr)
		}
	}
	return addrs
}

// checkGeneration returns nil unless a promotion would depose a later generation whose master cannot be asked.
func checkGeneration(own Status, group []peer) error {
	latest := own.latest(group...)
	if master := masterOf(group); latest == own.Generation || (master != nil && master.Generation == latest) {
		return nil
	}
	return fmt.Errorf("the group has moved on to generation %d, and --force would replace its master and discard its messages; %s",
		latest, own.Outranked.remedy())
}

// checkWithoutMaster returns nil if no master answers because the last one has left this slave everything. A promotion that
// raises the generation needs the word of that master, because its site may have gone on unseen since the hand-over.
func checkWithoutMaster(own Status, last *finalOffset, group []peer, remembered map[string]int64, raises bool) error {
	answered, complete := 0, last != nil && last.MaxOffset == own.MaxOffset
	for _, other := range group {
		if other.Follows() {
			return fmt.Errorf("the slave %s is still connected to the master %s", other.addr, other.MasterAddress)
		}
		if cmp.Or(other.Compare(&own), cmp.Compare(other.MaxOffset, own.MaxOffset)) > 0 {
			return fmt.Errorf("the slave %s is more up to date; promote that one", other.addr)
		}
		if _, known := remembered[other.addr]; known && other.native {
			answered++
		}
	}
	resigned := complete && slices.ContainsFunc(group, func(other peer) bool {
		idle := other.Role == Slave && cmp.Or(other.MasterAddress, own.Address) == own.Address
		return other.addr == last.master && idle && other.MaxOffset == last.MaxOffset
	})
	if resigned || (!raises && (complete || (answered > 0 && answered == len(remembered)))) {
		return nil
	}
	return errNoMasterAnswers
}

var errNoMasterAnswers = errors.New("no master responds; it may still be running, " +
	"or have messages that this slave lacks. Make sure that it is stopped, then promote with --force")
