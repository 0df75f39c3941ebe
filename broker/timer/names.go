package timer

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/tidwall/btree"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/message"
)

// isNamed reports whether a timer record belongs to a named timer. Other timers pay only for this comparison.
func isNamed(props []byte) bool {
	const first = message.PropertyPlan + "\x01"
	return len(props) > len(first) && string(props[:len(first)]) == first
}

// named is the latest record of a topic and key. It is immutable once indexed, so snapshots can share it.
type named struct {
	name  string // see topicKey
	id    ID
	dueMs int64
	uniq  uint64 // rescheduledHash of its topic and UNIQ_KEY
	plan  plan
	phase phase
}

type phase uint8

const (
	phaseWaiting phase = iota
	phaseEnded         // delivered or cancelled
	// phaseContinued means that the record of the next run is stored but not yet enqueued. A power cut may lose that
	// record, so checkpoints save phaseWaiting instead.
	phaseContinued
)

func (t *named) split() (topic, key string) {
	topic, key, _ = strings.Cut(t.name, "\x00")
	return topic, key
}

func nameOf(props []byte) string {
	return topicKey(property(props, message.PropertyRealTopic), property(props, message.PropertyTimerName))
}

// planOf returns the plan of a timer record, if it has one.
func planOf(props []byte) (plan, bool) {
	if !isNamed(props) {
		return plan{}, false
	}
	return parsePlan(property(props, message.PropertyPlan))
}

// namedOf returns the index entry for a record in the given second, or nil if it has no plan.
func namedOf(v *message.View, p *timerRecord, second, commitLogOffset int64) *named {
	plan, ok := planOf(v.Properties)
	if !ok {
		return nil
	}
	return &named{
		name: nameOf(v.Properties), id: ID{p.due.Wall, second, commitLogOffset}, dueMs: p.due.Ms, plan: plan,
		uniq: rescheduledHash(p.realTopic, property(v.Properties, message.PropertyUniqKey)),
	}
}

// names indexes the named timers. The order of the timer queue alone decides which record holds a name, so a replay
// arrives at the same result and a send needs no lock.
type names struct {
	*env
	// tree has its own lock for readers. It is copied on write, so a checkpoint or a listing delays no delivery.
	tree   *btree.BTreeG[*named]
	count  atomic.Int64 // of tree, whose Len takes no lock
	byUniq map[uint64]*named
	// replaced holds, by log offset, the messages that lost their name and whose cancel record is not yet enqueued.
	replaced  map[int64]*named
	unwritten []*named // those of replaced that may still lack that record
	ended     []endedName
}

// endedName stays in the index until the log is enqueued up to logEnd, because a record before that may continue a
// timer that this one replaced.
type endedName struct {
	*named
	logEnd int64
}

func newNames(e *env) names {
	return names{env: e, tree: newNameTree(), byUniq: make(map[uint64]*named), replaced: make(map[int64]*named)}
}

func newNameTree() *btree.BTreeG[*named] {
	return btree.NewBTreeG(func(a, b *named) bool { return a.name < b.name })
}

// get returns the entry of a name, or nil. It needs no lock.
func (n *names) get(name string) *named {
	t, _ := n.tree.Get(&named{name: name})
	return t
}

// holder returns the entry of the named record at a log offset, or nil if that record no longer holds its name.
func (n *names) holder(v *message.View, commitLogOffset int64) *named {
	if t := n.get(nameOf(v.Properties)); t != nil && t.id.CommitLogOffset == commitLogOffset {
		return t
	}
	return nil
}

// waits reports whether the named record at a log offset holds its name and has not fired. It needs no lock.
func (n *names) waits(v *message.View, commitLogOffset int64) bool {
	t := n.holder(v, commitLogOffset)
	return t != nil && t.phase == phaseWaiting
}

// set indexes t in the given phase.
func (n *names) set(t named, phase phase) {
	t.phase = phase
	if old, ok := n.tree.Set(&t); !ok {
		n.count.Add(1)
	} else if n.byUniq[old.uniq] == old {
		delete(n.byUniq, old.uniq)
	}
	switch phase {
	case phaseWaiting:
		n.byUniq[t.uniq] = &t
	case phaseEnded:
		n.ended = append(n.ended, endedName{&t, n.store.MaxCommitLogOffset()})
	}
}

// expire drops the ended names that no record from the log offset enqueuedTo on can concern.
func (n *names) expire(enqueuedTo int64) {
	for ; len(n.ended) > 0 && n.ended[0].logEnd <= enqueuedTo; n.ended = n.ended[1:] {
		if t := n.ended[0].named; n.get(t.name) == t {
			n.tree.Delete(t)
			n.count.Add(-1)
		}
		n.ended[0].named = nil
	}
}

// enqueue calls add, which enqueues a named record, and then updates the index.
func (n *names) enqueue(v *message.View, p *timerRecord, commitLogOffset int64, add func() error) error {
	sup := p.supersedes
	if sup != nil {
		// An overdue message is filed under the first open second, which may be another one in a replay.
		for _, old := range [...]*named{n.replaced[sup.LogOffset], n.holder(v, sup.LogOffset)} {
			if old != nil {
				sup.Second = old.id.Second
			}
		}
	}
	if err := add(); err != nil {
		return undeferrable(err) // the order of the records decides
	}
	if sup != nil {
		delete(n.replaced, sup.LogOffset)
		if sup.Generation == 0 {
			n.removed(v, sup.LogOffset)
			return nil
		}
	}
	second := max(slotOf(p.due.Ms), n.state.timelines.of(p.due.Wall).wheel.LowWatermark())
	if t := namedOf(v, p, second, commitLogOffset); t != nil {
		n.claim(t, sup, sup == nil && property(v.Properties, message.PropertyJob) != nil)
	}
	return nil
}

// claim decides between a new record and the holder of its name. A send always wins. A next run or a change wins only
// against the record that it was made from, and a message that an undone job restored only if the name is free.
func (n *names) claim(t *named, sup *message.Supersedes, restored bool) {
	from := t.plan.follows
	if sup != nil {
		from = sup.LogOffset
	}
	switch old := n.get(t.name); {
	case old == nil, old.id.CommitLogOffset == from, restored && (old.phase == phaseEnded || n.handled(old)):
	case from == noOffset && !restored:
		n.replace(old)
	case sup != nil && old.plan.follows == from:
		return // a run was moved while its topic refused it; the series has already continued
	default:
		n.replace(t)
		return
	}
	if t.plan.cancel {
		n.replace(t)
	}
	if t.plan.cancel || n.state.delivered.has(t.id.CommitLogOffset) {
		t.phase = phaseEnded
	}
	n.set(*t, t.phase)
}

// replace withholds a message and queues its cancel record, unless it is gone already.
func (n *names) replace(t *named) {
	offset := t.id.CommitLogOffset
	if _, removed := n.state.superseding[offset]; removed || t.phase != phaseWaiting || n.handled(t) {
		return
	}
	n.queueCancel(t)
}

func (n *names) queueCancel(t *named) {
	n.withhold(t.id)
	n.replaced[t.id.CommitLogOffset] = t
	n.unwritten = append(n.unwritten, t)
}

// handled reports whether a message was delivered before the start or by the master, or its second is done.
func (n *names) handled(t *named) bool {
	return n.state.delivered.has(t.id.CommitLogOffset) || n.state.copies.marked.has(t.id.CommitLogOffset) ||
		t.id.Second < n.state.timelines.of(t.id.Wall).wheel.LowWatermark()
}

// removed ends the timer of the cancelled record at a log offset, if it is named.
func (n *names) removed(v *message.View, commitLogOffset int64) {
	if _, changing := n.state.superseding[commitLogOffset]; changing || !isNamed(v.Properties) {
		return
	}
	if t := n.holder(v, commitLogOffset); t != nil && t.phase == phaseWaiting {
		n.set(*t, phaseEnded)
	}
}

// lost ends the timer, if any, of a due message that cannot be read.
func (n *names) lost(e *entry) {
	if n.count.Load() == 0 {
		return
	}
	err := n.records.withProperties(e.logOffset, e.size, nil, func(v *message.View) error {
		n.removed(v, e.logOffset)
		return nil
	})
	if err == nil {
		return
	}
	for _, t := range n.tree.Items() {
		if t.id.CommitLogOffset == e.logOffset && t.phase == phaseWaiting {
			n.set(*t, phaseEnded)
		}
	}
}

// delivered ends the timer, if any, of a message that another master has delivered.
func (n *names) delivered(v *message.View, commitLogOffset int64) {
	n.forgive(commitLogOffset)
	n.removed(v, commitLogOffset)
}

// forgive drops the cancel record that is owed for a replaced message, because the master delivered it first.
func (n *names) forgive(commitLogOffset int64) {
	if n.replaced[commitLogOffset] != nil {
		delete(n.replaced, commitLogOffset)
		delete(n.state.superseding, commitLogOffset)
	}
}

// follow is the housekeeping of a standby, whose master writes the cancel records.
func (n *names) follow(enqueuedTo int64) {
	n.expire(enqueuedTo)
	n.unwritten = slices.DeleteFunc(n.unwritten, func(t *named) bool { return n.replaced[t.id.CommitLogOffset] == nil })
}

// recalled ends the timer, if any, whose message a cancel by UNIQ_KEY removes.
func (n *names) recalled(p *timerRecord) {
	if len(n.byUniq) == 0 {
		return
	}
	t := n.byUniq[rescheduledHash(p.realTopic, p.cancels)]
	if t != nil && n.belongs(n.state.timelines.of(t.id.Wall), t.id.Second, p) {
		n.set(*t, phaseEnded)
	}
}

// flush lets the series write their cancel records, and plans the pass that enqueues what they wrote.
func (s *series) flush(now int64, p *due.Plan) {
	if len(s.names.unwritten) > 0 {
		s.writeCancels(now, p)
	}
	if len(s.names.ended) == 0 && s.lastPut == noOffset {
		return
	}
	// In this order, a record that is confirmed meanwhile counts as unconfirmed or as queued.
	unconfirmed, published := s.unconfirmed.Load() > 0, s.store.Published()
	queued := s.enqueuer.oldest()
	s.names.expire(min(published, queued))
	switch {
	case queued <= s.lastPut && s.enqueuer.nextRetry(now) == never:
		p.Again = true
	case unconfirmed:
		p.Busy = true
	default:
		s.lastPut = noOffset
	}
}
