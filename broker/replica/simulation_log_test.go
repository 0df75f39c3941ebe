package replica

import (
	"errors"
	"slices"

	controller "github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/ha"
	"github.com/wheelmq/wheelmq/internal/failover/quorum"
	"github.com/wheelmq/wheelmq/internal/failover/truncation"
	"github.com/wheelmq/wheelmq/remoting"
)

// This file has the part of elected.go and of package ha.

// A simTerm is a master's time in office.
type simTerm struct {
	epoch       int32
	quorum      *quorum.Quorum
	links       []*simLink
	inherits    bool
	answered    int64 // the puts below have their answers
	askingEnds  int64 // a proposal is on its way until then at most
	unanswered  bool  // the last proposal
	sealedUntil int64
}

// A simLink is a connection for the log. Frames and reports are cumulative, so a lost one equals a late one.
type simLink struct {
	quorum.Slave
	slave, master           *simBroker
	agreed                  bool // the slave has cut its log
	masterHeard, slaveHeard int64
}

func (b *simBroker) step() {
	if b.reopenEnds > b.w.now || (b.term != nil && b.term.sealedUntil > b.w.now) {
		return
	}
	v := b.verdict
	switch v.next(b.standing) {
	case lead:
		b.lead()
		fallthrough
	case keepLeading:
		s := settings(b.config, Controlled, v.size())
		b.term.quorum.Rules = quorum.Rules{MinInSync: s.MinInSyncReplicas, AllAck: s.AllAck, MaxLag: s.MaxLag, Silence: millis(2 * tick)}
		if s.AllAck {
			b.term.quorum.Rules.Copies = s.MinInSyncReplicas - 1
		}
		b.term.quorum.Learn(quorum.Set(inSyncSet(v.State)))
		b.promoteIfSecured()
	case stepDown:
		b.stepDown()
	case unfollow:
		b.disconnect()
		b.role, b.upstream = Slave, upstream{}
	case follow:
		if next := (upstream{v.MasterAddress, int64(v.MasterEpoch)}); next != b.upstream {
			b.disconnect()
			b.role, b.upstream = Slave, next
		}
		b.connect()
	}
}

func (b *simBroker) lead() {
	epoch := b.verdict.MasterEpoch
	b.w.note("%s leads in epoch %d with %v", b.address, epoch, b.records)
	b.disconnect()
	b.w.judgeLead(b, epoch)
	b.epochs = truncation.Until(b.epochs, b.end())
	if epoch > b.logEpoch() {
		b.epochs = append(b.epochs, truncation.Epoch{Epoch: epoch, StartOffset: b.end()})
	}
	b.term = &simTerm{epoch: epoch, quorum: quorum.New(b.published), answered: b.end(), inherits: true}
	b.term.quorum.BeginTerm(b.id, quorum.Set(inSyncSet(b.verdict.State)), b.w.time())
	b.role, b.epoch = Master, int64(epoch)
	b.upstream = upstream{}
}

func (b *simBroker) promoteIfSecured() {
	t := b.term
	if t != nil && t.inherits && (b.confirmed == b.end() || t.quorum.Secures(b.end()) || b.w.planted == masterShowsItsTail) {
		t.inherits = false
		b.confirm(b.end())
	}
}

// confirm lets consumers read the log below end.
func (b *simBroker) confirm(end int64) {
	if end >= b.published {
		b.published, b.confirmed = end, end
		b.w.judgeRead(b)
	}
}

func (b *simBroker) stepDown() {
	b.w.note("%s steps down", b.address)
	b.disconnect()
	b.role, b.term = Slave, nil
	b.reopen()
}

func (b *simBroker) reopen() { b.reopenEnds, b.published = b.w.now+b.w.between(20, 1200), b.end() }

// disconnect closes the broker's connections for the log.
func (b *simBroker) disconnect() {
	if l := b.link; l != nil {
		b.link = nil
		if l.master != nil {
			b.w.send(&b.process, &l.master.process, func() { l.master.remove(l) })
		}
	}
	for b.term != nil && len(b.term.links) > 0 {
		b.remove(b.term.links[0])
	}
}

func (b *simBroker) serves(l *simLink) bool { return b.term != nil && slices.Contains(b.term.links, l) }

func (b *simBroker) remove(l *simLink) {
	if !b.serves(l) {
		return
	}
	b.term.links = slices.DeleteFunc(b.term.links, func(other *simLink) bool { return other == l })
	b.term.quorum.Remove(&l.Slave)
	b.w.after(0, &b.process, b.review)
	b.w.send(&b.process, &l.slave.process, func() {
		if l.slave.link == l {
			l.slave.link = nil
		}
	})
}

func (b *simBroker) connect() {
	w := b.w
	if l := b.link; l != nil && w.now-l.slaveHeard < linkTimeout {
		return
	}
	b.disconnect()
	m := w.brokers[b.upstream.addr[0]-'a']
	l := &simLink{Slave: quorum.Slave{ID: b.id, Native: true}, slave: b, master: m, slaveHeard: w.now - linkTimeout + 2*tick}
	b.link = l
	w.send(&b.process, &m.process, func() { m.accept(l) })
}

func (b *simBroker) accept(l *simLink) {
	if b.term == nil {
		return
	}
	replaced := b.term.quorum.Add(&l.Slave, b.end(), b.w.time())
	b.term.links = append(slices.DeleteFunc(b.term.links, func(old *simLink) bool { return &old.Slave == replaced }), l)
	l.masterHeard = b.w.now
	records, epochs, logID := b.records, b.epochs, b.logID
	b.w.send(&b.process, &l.slave.process, func() { l.slave.agree(l, records, epochs, logID) })
}

// agree cuts the slave's log to the part that it shares with the master's.
func (b *simBroker) agree(l *simLink, theirs []record, epochs []truncation.Epoch, logID int) {
	if b.link != l {
		return
	}
	if b.end() == 0 {
		b.logID = logID
	}
	master := truncation.Master{
		End: int64(len(theirs)), Epochs: epochs, Elected: int32(b.upstream.epoch), Native: true, Foreign: logID != b.logID,
	}
	keep, err := int64(0), error(truncation.Unknown)
	for search := truncation.Unknown; errors.As(err, &search); {
		keep, err = b.compare(master, theirs, search)
	}
	if err != nil {
		b.w.note("%s cannot follow %s: %v", b.address, l.master.address, err)
		b.disconnect()
		return
	}
	if b.lost && b.w.recoveredEpoch > 0 && truncation.Last(epochs).Epoch >= b.w.recoveredEpoch {
		b.w.fail("a lost broker follows the recovered master: %s has %v", b.address, b.records)
	}
	if b.w.planted == slaveCutsToItsConfirmOffset {
		keep = min(keep, b.published)
	}
	b.w.judgeCut(b, keep)
	published := b.published
	b.cut(keep)
	if keep < published {
		b.disconnect()
		b.reopen()
		return
	}
	l.agreed = true
	b.receive(l, theirs[:keep], epochs, 0)
}

func (b *simBroker) compare(master truncation.Master, theirs []record, search truncation.DiffersAt) (keep int64, err error) {
	o, err := truncation.Find(truncation.Slave{
		End: b.end(), FileSize: 4, Controlled: true, Epochs: truncation.Until(b.epochs, b.end()),
		RecordStart: func(offset int64) (int64, error) { return offset, nil },
	}, master, search)
	for at := o.From; err == nil && at < o.To; at++ {
		if b.records[at] != theirs[at] {
			return at, o.Differs(at)
		}
	}
	return o.To, err
}

func (b *simBroker) cut(at int64) {
	if at < b.end() {
		b.w.note("%s cuts %v at %d", b.address, b.records, at)
		b.records, b.published = b.records[:at:at], min(b.published, at)
		b.confirmed = min(b.confirmed, at)
	}
}

// receive takes a frame and reports the end of the log.
func (b *simBroker) receive(l *simLink, theirs []record, epochs []truncation.Epoch, confirm int64) {
	if b.link != l || !l.agreed {
		return
	}
	if len(theirs) >= len(b.records) {
		b.epochs = truncation.BegunBy(epochs, int64(len(theirs)))
		b.records = append(b.records, theirs[len(b.records):]...)
	}
	end := b.end()
	b.confirm(min(confirm, end))
	l.slaveHeard = b.w.now
	b.w.send(&b.process, &l.master.process, func() { l.master.acknowledge(l, end) })
}

func (b *simBroker) acknowledge(l *simLink, offset int64) {
	if !b.serves(l) || offset < l.Acked {
		return
	}
	first := l.Acked == quorum.NoOffset
	l.masterHeard = b.w.now
	if l.Acknowledge(offset, b.end(), b.w.time()) {
		b.review()
	}
	if first {
		b.sendFrame(l)
	}
	b.commit()
}

func (b *simBroker) sendFrame(l *simLink) {
	records, epochs, confirm := b.records, b.epochs, b.confirmed
	b.w.send(&b.process, &l.slave.process, func() { l.slave.receive(l, records, epochs, confirm) })
}

// work is a master's tick. It takes a client's message, or a due one, which too few slaves do not refuse.
func (b *simBroker) work() {
	t := b.term
	if t == nil {
		return
	}
	if !t.inherits && t.sealedUntil <= b.w.now && b.fence() == nil && b.w.chance(80) && (b.w.chance(20) || t.quorum.Admit() == nil) {
		b.records = append(b.records, b.w.newRecord())
	}
	for _, l := range slices.Backward(t.links) {
		if b.w.now-l.masterHeard > linkTimeout {
			b.remove(l)
		} else {
			b.sendFrame(l)
		}
	}
	b.w.after(b.w.between(0, 100), &b.process, b.review)
}

func (b *simBroker) fence() error {
	return b.lease.fence(b.term.epoch, b.verdict.MasterEpoch, b.term.quorum.Unanimous(), b.w.time)
}

// commit acknowledges what the quorum and the fence allow.
func (b *simBroker) commit() {
	b.promoteIfSecured()
	t := b.term
	if t == nil || t.answered == b.end() {
		return
	}
	if end := t.quorum.Confirm(b.end()); end > t.answered && b.fence() == nil {
		t.answered = end
		b.w.judgeAck(b, end)
		b.confirm(end)
	}
}

// review takes the quorum's proposal to the controller.
func (b *simBroker) review() {
	w, t := b.w, b.term
	if t == nil {
		return
	}
	rules := t.quorum.Rules
	if w.planted == setShrinksToTheMaster {
		t.quorum.Rules.MinInSync = 1
	}
	proposal, ok := t.quorum.Propose(b.end(), w.time())
	t.quorum.Rules = rules
	b.commit()
	if !ok || t.askingEnds > w.now {
		return
	}
	if t.unanswered && w.planted == setShrinksWithoutTheController {
		t.quorum.BeginTerm(b.id, proposal, w.time())
		b.commit()
	}
	req := remoting.AlterSyncStateSetRequest{MasterBrokerID: b.id, MasterEpoch: t.epoch, Repeated: t.unanswered}
	t.askingEnds, t.unanswered = w.now+callTimeout.Milliseconds(), true
	var told controller.State
	deadline := t.askingEnds
	b.call(deadline, func(c *simController) error {
		err := w.group.Alter(&req, remoting.SyncStateSet(proposal), c.view())
		w.note("%s proposes %v: %v", b.address, proposal, err)
		w.judgeSet()
		told = c.state()
		return err
	}, func(error) {
		if t.askingEnds != deadline {
			return // a master proposes again only after it has given the last call up
		}
		if t.askingEnds = 0; told.MasterEpoch == t.epoch {
			t.unanswered = false
			t.quorum.Answered(proposal, quorum.Set(inSyncSet(told)))
			b.commit()
		}
	})
}

// beginHandOver seals a master's log, and soon has the controller elect a slave that has all of it.
func (b *simBroker) beginHandOver() {
	w, t := b.w, b.term
	if t == nil || t.sealedUntil > w.now {
		return
	}
	w.note("%s begins a hand-over", b.address)
	t.sealedUntil = w.now + changeTimeout.Milliseconds()
	w.after(tick+10, &b.process, func() {
		status := ha.ServerStatus{InSync: ha.SyncStateSet(t.quorum.Agreed())}
		var complete []ha.Replica
		for _, l := range t.links {
			status.Replicas = append(status.Replicas, ha.Replica{ID: l.ID})
			if l.Acked >= b.end() {
				complete = append(complete, ha.Replica{ID: l.ID})
			}
		}
		ids, _ := b.verdict.successors(status, "")
		i := chooseSuccessor(ids, complete, nil)
		if i < 0 {
			t.sealedUntil = 0
			return
		}
		deadline := w.now + callTimeout.Milliseconds()
		w.after(deadline-w.now, &b.process, func() {
			t.sealedUntil = 0
			b.dropLease()
		})
		b.call(deadline, func(c *simController) error {
			return c.elect(remoting.ElectMasterRequest{BrokerID: ids[i], DesignateElect: true})
		}, func(err error) {
			if err == nil && b.term == t {
				b.resigned = b.epoch
				b.stepDown()
			}
		})
	})
}
