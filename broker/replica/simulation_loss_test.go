package replica

import (
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/internal/failover/election"
	"github.com/wheelmq/wheelmq/internal/failover/recovery"
)

// This file has the scenario lostMajority, and the operator's part in it.

// rememberTable keeps the table of a controller that hears nothing more.
func (w *world) rememberTable() {
	table := *w.group
	table.Members = maps.Clone(table.Members)
	w.survivingTable = &table
}

// loseMajority leaves one broker, and at most an outdated table. The other brokers return late, or are replaced.
func (w *world) loseMajority() {
	if w.chance(20) {
		w.loseOnlyControllers()
		return
	}
	survivor := w.anyBroker()
	lost := slices.DeleteFunc(slices.Clone(w.brokers), func(b *simBroker) bool { return b == survivor })
	keepsTable := w.chance(70)
	w.note("only %s survives, with %v; a controller survives: %v", survivor.address, survivor.records, keepsTable)
	w.lossPercent, w.latePercent, w.cutUntil = 0, 0, [hosts][hosts]int64{}
	for _, b := range lost {
		b.lost, b.pausedUntil = true, w.now+w.between(100, 5000)
		if !keepsTable || w.chance(70) { // otherwise it is only frozen
			b.crash(w.chance(50))
		}
	}
	// judgeSet has shown that nothing is cut off here if the survivor is in sync.
	w.acked, w.read = commonPrefix(w.acked, survivor.records), commonPrefix(w.read, survivor.records)
	survivor.pausedUntil = 0
	survivor.start()
	for _, c := range w.controllers {
		c.crash()
		c.pausedUntil = 0
		c.start()
	}
	if keepsTable {
		w.group = w.survivingTable
		w.recoverGroup()
		w.returnLate(lost)
	} else {
		w.group = &election.Group{Name: "g", Members: map[int64]election.Member{}}
		w.expect("the controllers have a leader", func() bool { return w.leader != nobody })
		w.wait(2 * tick)
	}
	for _, b := range lost {
		b.replaceDisk()
	}
	if !keepsTable {
		w.wait(w.between(0, 5000))
		w.recoverGroup()
		// A replacement that registers at that very moment can take the survivor's id. The operator then repeats the command.
		if w.wait(heartbeatTimeout); w.group.Members[survivor.id].Address != survivor.address {
			w.recoverGroup()
		}
	}
}

// loseOnlyControllers leaves all brokers, so nothing may be lost, also in the next failover.
func (w *world) loseOnlyControllers() {
	w.note("only the controllers are lost")
	w.repair()
	for _, c := range w.controllers {
		c.crash()
		c.start()
	}
	w.group = w.survivingTable
	w.recoverGroup()
	for range 3 {
		w.after(w.between(0, faultsLast), nil, w.injectFault)
	}
	w.wait(faultsLast)
}

func (w *world) wait(ms int64) { w.runUntil(w.now+ms, func() bool { return false }) }

func commonPrefix(a, b []record) []record {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n:n]
}

// recoverGroup is wheelmq controller recover.
func (w *world) recoverGroup() {
	ask := func(id int64, address string, applicant bool) recovery.Broker {
		answer, b := recovery.Broker{ID: id, Address: address, Applicant: applicant}, w.brokers[address[0]-'a']
		if !b.lost && b.id == id {
			answer.Log = &recovery.Log{Epoch: b.logEpoch(), End: b.end(), Leads: b.role == Master}
		}
		return answer
	}
	surveyed := recovery.Group{Name: w.group.Name, Epoch: w.group.MasterEpoch}
	for _, id := range w.group.IDs() {
		surveyed.Brokers = append(surveyed.Brokers, ask(id, w.group.Members[id].Address, false))
	}
	for _, a := range w.controllers[0].liveness.Applicants(w.holds, w.time()) {
		surveyed.Brokers = append(surveyed.Brokers, ask(a.BrokerID, a.BrokerAddr, true))
	}
	change, err := surveyed.Plan()
	if w.planted == recoveryKeepsLostMembers && len(change.Adopted) == 0 {
		change.Removed = nil
	}
	if err == nil {
		err = w.group.Recover(&change)
	}
	if err != nil {
		w.fail("the recovery fails: %v", err)
	}
	w.note("recovered: %+v", *w.group)
	w.recoveredEpoch = w.group.MasterEpoch
}

// returnLate starts the lost brokers with their stores.
func (w *world) returnLate(lost []*simBroker) {
	for _, b := range lost {
		if w.chance(70) {
			b.start()
		}
	}
	w.wait(6000)
	w.expect("no lost broker is a master", func() bool {
		return !slices.ContainsFunc(lost, func(b *simBroker) bool { return b.running && b.role == Master })
	})
}

func (b *simBroker) replaceDisk() {
	b.crash(true)
	b.storedID, b.logID = 0, b.logID+maxBrokers
	b.records, b.epochs = nil, nil
	b.published, b.confirmed, b.pausedUntil = 0, 0, 0
	b.lost = false
	b.start()
}
