package inflight

import (
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/message"
)

// pops tracks a group's popped messages, which its offsets have already passed.
type pops struct {
	flights map[flight]popped
	acked   int64 // messages

	// The state of a simple consumer; see appendSimple.
	manual     bool  // the test calls receive itself
	waits      bool  // the latest pop found no message
	graceUntil int64 // on the wire clock; 0 after each sign of progress
	graceEnds  int64 // the work that graceUntil applies to
}

// popsOf returns the state of a group, which it creates if necessary. t.mu is held.
func (t *Tracker) popsOf(group string) *pops {
	if t.pops[group] == nil {
		t.pops[group] = &pops{flights: make(map[flight]popped)}
	}
	return t.pops[group]
}

// flight names a popped message.
type flight struct {
	Place
	offset int64
}

// popped is the last pop of a message. It stays after an expiry; Options.InFlight detects that.
type popped struct {
	conn     uint64 // 0 after a disconnect
	popTime  int64
	returned bool // the consumer returned it by changing its invisible time
}

// Popped records messages that a pop is about to deliver. Like Acked and PutOff, it accepts a nil Tracker.
func (t *Tracker) Popped(at Place, conn uint64, popTime int64, offsets []int64) {
	if t == nil {
		return
	}
	t.opts.Rewound.Reconnected(at.Group)
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.popsOf(at.Group)
	if len(offsets) > 0 {
		p.graceUntil, p.waits = 0, false
	}
	for _, offset := range offsets {
		p.flights[flight{at, offset}] = popped{conn: conn, popTime: popTime}
	}
}

// Acked records acknowledgements.
func (t *Tracker) Acked(at Place, popTime int64, offsets []int64) {
	if t == nil {
		return
	}
	t.mu.Lock()
	if p := t.pops[at.Group]; p != nil {
		for _, offset := range offsets {
			f := flight{at, offset}
			if p.flights[f].popTime == popTime {
				delete(p.flights, f)
				p.acked++
				p.graceUntil = 0
			}
		}
	}
	t.mu.Unlock()
	t.changed()
}

// PutOff records a change of a message's invisible time. now is its new pop time.
func (t *Tracker) PutOff(at Place, offset, popTime, now int64) {
	if t == nil {
		return
	}
	t.mu.Lock()
	if p := t.pops[at.Group]; p != nil {
		f := flight{at, offset}
		if one, ok := p.flights[f]; ok && one.popTime == popTime {
			one.popTime, one.returned = now, true
			p.flights[f] = one
		}
	}
	t.mu.Unlock()
	t.changed()
}

// disconnect releases the messages of a closed connection. t.mu is held.
func (p *pops) disconnect(conn uint64) {
	for f, one := range p.flights {
		if one.conn == conn {
			one.conn = 0
			p.flights[f] = one
		}
	}
}

func (p *pops) forget(gone func(Place) bool) {
	maps.DeleteFunc(p.flights, func(f flight, _ popped) bool { return gone(f.Place) })
}

// ackedBy counts a group's acknowledgements. t.mu is held.
func (t *Tracker) ackedBy(group string) int64 {
	if p := t.pops[group]; p != nil {
		return p.acked
	}
	return 0
}

// poppedEarlier is Options.Invisible for a group that has received no message since the server was started.
func (t *Tracker) poppedEarlier(group string) (invisible int64, popped bool) {
	t.mu.Lock()
	known := t.pops[group] != nil && (t.pops[group].acked > 0 || len(t.pops[group].flights) > 0)
	t.mu.Unlock()
	if known || t.opts.Invisible == nil {
		return 0, false
	}
	return t.opts.Invisible(group)
}

// appendRetries appends a group's lag in its pop retry topics.
func (t *Tracker) appendRetries(work []Work, name string, group *client.ConsumerGroup) []Work {
	t.mu.Lock()
	pops := t.pops[name] != nil
	t.mu.Unlock()
	if !pops {
		_, pops = t.poppedEarlier(name) // this scans the pop windows
	}
	if !pops {
		return work
	}
	for _, s := range group.Subscriptions() {
		for _, separator := range []string{"_", "+"} {
			retry := message.PrefixRetry + name + separator + s.Topic
			config := t.opts.Topics.Get([]byte(retry))
			if config == nil || config.Perm&topic.PermRead == 0 {
				continue
			}
			for queueID := range config.ReadQueueNums {
				work = t.appendLag(work, group, nil, Place{name, retry, queueID})
			}
		}
	}
	return work
}

// appendPopped appends a group's unfinished pops. Call it after reading the offsets, or a concurrent pop is missed.
func (t *Tracker) appendPopped(work []Work, name string, group *client.ConsumerGroup) []Work {
	counts := make(map[Work]int64)
	for f, one := range t.unanswered(name) {
		if popTime, ok := t.opts.InFlight(f.Place, f.offset); ok && popTime == one.popTime {
			counts[Work{Place: f.Place, conn: one.conn, ClientID: group.ClientID(one.conn)}]++
		}
	}
	for w, n := range counts {
		w.Popped = n
		work = append(work, w)
	}
	return work
}

// unanswered returns the popped messages that connected clients have neither acknowledged nor returned.
func (t *Tracker) unanswered(group string) map[flight]popped {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.pops[group]
	if p == nil {
		return nil
	}
	all := make(map[flight]popped, len(p.flights))
	for f, one := range p.flights {
		if one.conn != 0 && !one.returned {
			all[f] = one
		}
	}
	return all
}

// RetriesPending reports whether a popped message that its consumer has returned is still invisible.
func (t *Tracker) RetriesPending() bool {
	returned := make(map[flight]int64)
	t.mu.Lock()
	for _, p := range t.pops {
		for f, one := range p.flights {
			if one.returned {
				returned[f] = one.popTime
			}
		}
	}
	t.mu.Unlock()
	for f, returnedAt := range returned {
		if popTime, ok := t.opts.InFlight(f.Place, f.offset); ok && popTime == returnedAt {
			return true
		}
	}
	return slices.ContainsFunc(t.PushGroups(), func(g *client.ConsumerGroup) bool {
		invisible, _ := t.poppedEarlier(g.Name)
		return invisible > 0
	})
}
