package replica

import (
	"cmp"
	"fmt"

	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/store/region"
)

// A generation counts the times that a group has gone on somewhere else: at its standby site, or from a backup. The
// brokers and controllers that stayed behind may count their epochs on, so a generation outranks every epoch.

// epochBits is the room for the epoch in the number that name servers compare.
const epochBits = 32

func validGeneration(generation int64) bool { return generation >= 0 && generation < 1<<(63-epochBits) }

// A Superior is a generation, and who or what has told of it.
type Superior struct {
	Generation int64  `json:"generation"`
	By         string `json:"by"`
}

// remedy is the advice for a broker that s outranks.
func (s Superior) remedy() string {
	if s.By == finding.ByRestoredCopy {
		return finding.RestoredCopyRemedy
	}
	return ReturnRemedy
}

func (v *view) isOutranked() bool { return v.outranked.Generation > v.generation }

// latest returns the highest generation that a broker or one of some others knows of.
func (s *Status) latest(others ...peer) int64 {
	highest := max(s.Generation, s.Outranked.Generation)
	for _, other := range others {
		highest = max(highest, other.latest())
	}
	return highest
}

// heed takes over what another broker knows of a later generation, with its source.
func (m *Member) heed(other *peer) { m.Outrank(other.latest(), cmp.Or(other.Outranked.By, other.addr)) }

// Generation returns the generation in which the broker leads or has last followed. It is 0 until one was raised.
func (m *Member) Generation() int64 { return m.view().generation }

// RaiseGeneration gives a closed, restored store a generation and a BackupID, and makes it forget its former role and peers.
// With brokerId=0 the broker then starts as the master. As a slave it takes its master's generation instead.
func RaiseGeneration(tree region.FS, generation int64, backupID string) error {
	if !validGeneration(generation) {
		return fmt.Errorf("replica: the generation %d is out of range", generation)
	}
	return (&savedRole{Generation: generation, BackupID: backupID}).writeTo(tree)
}

// Outrank tells the broker of a generation elsewhere, and does not block. If that is above its own, the broker stores
// nothing more from now on, becomes a slave, and stays one until it is promoted. Health says "... according to " and by.
func (m *Member) Outrank(generation int64, by string) {
	if v := m.view(); generation <= max(v.generation, v.outranked.Generation) || !validGeneration(generation) {
		return
	}
	m.update(func(v *view) {
		if generation > v.outranked.Generation {
			v.outranked = Superior{generation, by}
		}
	})
	m.sealIfOutranked()
	if m.opts.Host != nil {
		m.activate()
		m.wake()
	}
}

// sealIfOutranked stops the due services without waiting for a turn.
func (m *Member) sealIfOutranked() {
	if v := m.view(); v.isOutranked() && v.role == Master && v.broker != nil {
		v.broker.Store().Seal(errDeposed)
	}
}

// giveWay carries out Outrank.
func (m *Member) giveWay(group []peer) {
	v := m.view()
	// A broker that has returned to its controllers follows their master, and so gets the generation that it has missed.
	returned := v.mode == Controlled && m.saved.Outranked == v.outranked
	if !v.isOutranked() || returned {
		return
	}
	why := fmt.Sprintf("generation %d has begun, according to %s", v.outranked.Generation, v.outranked.By)
	if v.mode == Controlled {
		m.leaveControllers(why)
	} else if v.role != Slave {
		m.depose(m.saved.freeID(group, ""), why)
	}
	if m.saved.Outranked != v.outranked {
		m.saved.Outranked, m.unsaved = v.outranked, true
	}
}

// learnFromMaster takes over the generation and the backup of a master whose log this slave continues.
func (m *Member) learnFromMaster() {
	f := m.view().follower
	if f == nil || f.agreed.Load() == nil {
		return
	}
	master := f.agreed.Load()
	m.forgetCopy()
	m.setBackupID(cmp.Or(master.BackupID, m.saved.BackupID))
	if master.Generation > m.saved.Generation && validGeneration(master.Generation) {
		// The epoch comes with it: one of the former generation could outrank this master.
		m.saved.Generation, m.saved.Epoch = master.Generation, master.Epoch
		m.unsaved = true
		m.setRole(func(v *view) { v.generation, v.epoch = master.Generation, master.Epoch })
	}
}

// nextGeneration returns the generation in which an operator's promotion makes this broker lead.
func (m *Member) nextGeneration(group []peer, site bool) int64 {
	own := m.Status()
	highest := own.latest(group...)
	if site || own.Learner || m.saved.Standby || highest > own.Generation {
		return highest + 1
	}
	return highest
}

// leaveControllers makes a broker with controllers a slave without them. The caller saves that.
func (m *Member) leaveControllers(why string) *manual {
	p, v := newManual(m), m.view()
	id := cmp.Or(v.id, m.saved.freeID(nil, ""))
	if v.role != Slave {
		m.stepDown(id, "", why)
	}
	m.unfollow()
	v.policy.close()
	if now := m.view(); now.broker != nil && !now.stale {
		now.broker.Store().SetFence(nil) // left by a failed attempt to lead
	}
	m.saved.BrokerID, m.saved.Epoch = id, v.epoch
	m.saved.edited = false
	m.saved.LeftControllers, m.unsaved = true, true
	m.update(func(v *view) {
		v.policy, v.mode = p, Plain
		v.epochs = nil
	})
	m.opts.Log.WithField("why", why).Warn("this broker has left its controllers")
	return p
}
