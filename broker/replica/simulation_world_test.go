package replica

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/internal/failover/election"
)

const (
	maxBrokers = 3
	// Raft is not simulated. Two controllers share the group's state, and at most one of them leads.
	simControllers = 2
	hosts          = maxBrokers + simControllers
	nobody         = -1
)

// A record is unique, and takes one byte of a log.
type record int32

// A world is the time, the network and the judge of one schedule.
type world struct {
	scenario scenario
	planted  planted
	random   *rand.Rand
	log      func(string, ...any) // may be nil

	now       int64 // ms
	events    []event
	scheduled int

	lossPercent, latePercent int64
	cutUntil                 [hosts][hosts]int64 // by sender and receiver

	brokers     []*simBroker
	lastHit     *simBroker
	dead        *simBroker // stays down after the repair
	controllers [simControllers]*simController
	leader      int
	group       *election.Group
	lastConn    uint64
	lastRecord  record

	survivingTable *election.Group // in the scenario lostMajority
	recoveredEpoch int32           // 0 before a recovery

	acked      []record // the log up to the last acknowledged record
	read       []record // the longest log that consumers could read
	ackedEpoch int32
	acks       int
	begunEpoch int32 // the latest in which a broker has led
	violation  string
}

// A process loses its events when it crashes, and gets them late when it pauses.
type process struct {
	host        int
	running     bool
	starts      int
	pausedUntil int64
}

type event struct {
	at     int64
	order  int
	on     *process // nil for the world's own
	starts int
	do     func()
}

func (e *event) before(other *event) bool {
	return e.at < other.at || (e.at == other.at && e.order < other.order)
}

// after schedules an event. The queue is a heap of its own, because container/heap would allocate for each one.
func (w *world) after(ms int64, on *process, do func()) {
	w.scheduled++
	e := event{at: w.now + ms, order: w.scheduled, on: on, do: do}
	if on != nil {
		e.starts = on.starts
	}
	i := len(w.events)
	w.events = append(w.events, e)
	for ; i > 0 && e.before(&w.events[(i-1)/2]); i = (i - 1) / 2 {
		w.events[i] = w.events[(i-1)/2]
	}
	w.events[i] = e
}

func (w *world) takeNext() event {
	n := len(w.events) - 1
	next, last, i := w.events[0], w.events[n], 0
	for child := 1; child < n; child = 2*i + 1 {
		if child+1 < n && w.events[child+1].before(&w.events[child]) {
			child++
		}
		if last.before(&w.events[child]) {
			break
		}
		w.events[i], i = w.events[child], child
	}
	w.events[i] = last
	w.events = w.events[:n]
	return next
}

// runUntil reports whether done came true before the deadline.
func (w *world) runUntil(deadline int64, done func() bool) bool {
	for w.violation == "" && len(w.events) > 0 && w.events[0].at <= deadline {
		e := w.takeNext()
		w.now = e.at
		switch p := e.on; {
		case p != nil && (!p.running || p.starts != e.starts):
		case p != nil && p.pausedUntil > w.now:
			w.after(min(p.pausedUntil-w.now, tick)+w.between(0, 2), p, e.do)
		default:
			e.do()
		}
		if done() {
			return true
		}
	}
	w.now = max(w.now, deadline)
	return false
}

// send delivers a message soon, late or never.
func (w *world) send(from, to *process, deliver func()) {
	switch {
	case w.cutUntil[from.host][to.host] > w.now || w.chance(w.lossPercent):
	case w.chance(w.latePercent):
		w.after(w.between(1, w.oneOf(300, 1400, 5000, 9000)), to, deliver)
	default:
		w.after(w.between(1, 4), to, deliver)
	}
}

func (w *world) partition(from, to int, ms int64) {
	w.cutUntil[from][to] = max(w.cutUntil[from][to], w.now+ms)
}

func (w *world) time() time.Time               { return time.UnixMilli(1e12 + w.now) }
func (w *world) between(low, high int64) int64 { return low + w.random.Int64N(high-low+1) }
func (w *world) chance(percent int64) bool     { return percent > 0 && w.random.Int64N(100) < percent }
func (w *world) oneOf(values ...int64) int64   { return values[w.random.IntN(len(values))] }
func (w *world) anyBroker() *simBroker         { return w.brokers[w.random.IntN(len(w.brokers))] }

func (w *world) newRecord() record {
	w.lastRecord++
	return w.lastRecord
}

func (w *world) note(format string, args ...any) {
	if w.log != nil {
		w.log("%6d %s", w.now, fmt.Sprintf(format, args...))
	}
}

func (w *world) fail(format string, args ...any) {
	if w.violation == "" {
		w.violation = fmt.Sprintf(format, args...)
		w.note("%s", w.violation)
	}
}

func startsWith(log, prefix []record) bool {
	return len(log) >= len(prefix) && slices.Equal(log[:len(prefix)], prefix)
}

// judgeAck checks that a master may acknowledge its log up to end. A replaced master may still answer for records that
// its successors have.
func (w *world) judgeAck(b *simBroker, end int64) {
	if b.lost { // frozen brokers that wake up together are a second group until they ask a controller
		return
	}
	w.acks++
	log, epoch := b.records[:end:end], b.term.epoch
	if w.scenario == leaseOnly {
		if epoch < w.begunEpoch {
			w.fail("two masters: %s acknowledges in epoch %d after epoch %d has begun", b.address, epoch, w.begunEpoch)
		}
		return
	}
	if startsWith(log, w.acked) {
		w.acked = log
	} else if !startsWith(w.acked, log) {
		w.fail("two masters: %s acknowledges %v, but %v was acknowledged and is lost", b.address, log, w.acked)
	}
	w.ackedEpoch = max(w.ackedEpoch, epoch)
	w.judgeSet()
	for _, other := range w.brokers {
		if !other.lost && other.term != nil && other.term.epoch > epoch && !startsWith(other.records, log) {
			w.fail("two masters: what %s acknowledges is lost, because %s leads without it", b.address, other.address)
		}
	}
}

// judgeRead checks that no offset changes its record once a master or a slave has shown it.
func (w *world) judgeRead(b *simBroker) {
	switch log := b.records[:b.confirmed:b.confirmed]; {
	case w.scenario == leaseOnly, b.lost:
	case startsWith(log, w.read):
		w.read = log
	case !startsWith(w.read, log):
		w.fail("a record is taken back: %s shows %v after consumers have read %v", b.address, log, w.read)
	}
}

// judgeSet checks that every broker in sync has everything. That finds a fault long before an election would.
func (w *world) judgeSet() {
	for _, b := range w.brokers {
		inSync := slices.Contains(w.group.InSync, b.id) && w.group.Members[b.id].Address == b.address
		if w.scenario != powerCut && !b.lost && inSync && !startsWith(b.records, w.acked) {
			w.fail("messages could be lost: %s is in sync with %v, but %v was acknowledged", b.address, b.records, w.acked)
		}
	}
}

// judgeLead checks that a new master has everything. One that is replaced already can do no harm.
func (w *world) judgeLead(b *simBroker, epoch int32) {
	if b.lost {
		if w.recoveredEpoch > 0 && epoch >= w.recoveredEpoch {
			w.fail("two masters: the lost broker %s leads in epoch %d", b.address, epoch)
		}
		return
	}
	w.begunEpoch = max(w.begunEpoch, epoch)
	if epoch > w.ackedEpoch && !startsWith(b.records, w.acked) {
		w.fail("messages are lost: %s leads with %v, but %v was acknowledged", b.address, b.records, w.acked)
	}
}

func (w *world) judgeCut(b *simBroker, at int64) {
	if !b.lost && at < b.end() && at < int64(len(w.acked)) && b.records[at] == w.acked[at] {
		w.fail("%s cuts an acknowledged record at %d", b.address, at)
	}
}
