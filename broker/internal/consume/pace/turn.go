package pace

import (
	"math"

	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/remoting"
)

// minHoldMs is the least time from holding a poll to its deadline. After an empty answer, a client asks again at once.
const minHoldMs = 250

// A Poll is a request for messages.
type Poll struct {
	Topic    string
	QueueID  int32
	ConnID   uint64
	ClientID string // if "", the ID from the connection's heartbeats applies
	Most     int32  // messages; at least 1
}

// A Turn is one wait of a poll at a gate, with the tokens granted at the end of the wait.
type Turn struct {
	gate     *Gate
	poll     Poll
	deadline int64
	last     bool
	then     longpoll.Resumer
	waiter   longpoll.Waiter
	rank     int64
	granted  int32
}

// Last reports whether the poll must be answered now. The Turn may be nil.
func (t *Turn) Last() bool { return t != nil && t.last }

// A Pass allows one read.
type Pass struct {
	Messages int32 // 0: the poll is held back

	gate *Gate
	at   place
}

// Admit returns how many messages a poll may read now. turn is the poll's last wait, or nil. The caller must call Done.
func (g *Gate) Admit(p *Poll, turn *Turn) Pass {
	g.mu.Lock()
	defer g.mu.Unlock()
	pass := Pass{gate: g, at: p.place()}
	switch {
	case g.pauses(p):
	case turn != nil && turn.gate == g && turn.granted > 0:
		pass.Messages, turn.granted = turn.granted, 0
	case len(g.waiting) == 0:
		pass.Messages, _ = g.take(p.Most)
	}
	return pass
}

// Done says how many messages the read has handed out.
func (p Pass) Done(handed int32) {
	if p.gate == nil || p.Messages == 0 {
		return
	}
	p.gate.mu.Lock()
	defer p.gate.mu.Unlock()
	if handed > 0 {
		delete(p.gate.ranks, p.at)
	}
	p.gate.giveBack(p.Messages - handed)
}

// Wait holds a poll that Admit has held back, and calls then.Resume once, on a goroutine of package longpoll.
// before is the poll's last wait, or nil. deadline is the client's, on the wire clock, or 0.
func (g *Gate) Wait(p *Poll, before *Turn, deadline int64, conn remoting.Conn, then longpoll.Resumer) *Turn {
	now := g.opts.Tasks.Clock.NowMillis()
	t := &Turn{gate: g, poll: *p, deadline: max(deadline, now+minHoldMs), then: then}
	if before != nil {
		t.deadline = before.deadline
	}
	// No arrival reaches this offset. A reset of the queue's offset still ends the wait.
	t.waiter = longpoll.Waiter{
		Topic: p.Topic, QueueID: p.QueueID, Offset: math.MaxInt64, Deadline: t.deadline, ConnID: p.ConnID, Group: g.name, Resumer: t,
	}
	g.mu.Lock()
	g.held++
	g.behind = true
	g.opts.Polls.Park(&t.waiter)
	if g.pauses(p) {
		g.paused[t] = true
	} else {
		g.join(t, now)
		g.serve()
	}
	g.mu.Unlock()
	if conn.Closed() {
		g.opts.Polls.ConnClosed(p.ConnID)
	}
	return t
}

// Resume implements longpoll.Resumer.
func (t *Turn) Resume(reason longpoll.Reason) {
	g := t.gate
	g.mu.Lock()
	g.remove(t)
	g.mu.Unlock()
	t.last = reason != longpoll.Arrived
	defer t.end()
	t.then.Resume(reason)
}

// end gives back the tokens of a poll that has not read.
func (t *Turn) end() {
	t.gate.mu.Lock()
	defer t.gate.mu.Unlock()
	if rest := t.granted; rest > 0 {
		t.granted = 0
		t.gate.giveBack(rest)
	}
}
