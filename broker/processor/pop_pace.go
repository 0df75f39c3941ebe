package processor

import (
	"math"
	"math/rand/v2"

	"github.com/wheelmq/wheelmq/broker/internal/consume/pace"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/remoting"
)

func (t *popTarget) poll() pace.Poll {
	return pace.Poll{Topic: t.topic.TopicName, QueueID: t.queueID, ConnID: t.connID, ClientID: t.grpcID, Most: max(t.maxNums, 1)}
}

// read fills the reply with as many messages as the group may have. A read of none still gives a new group its offsets.
func (r *popRun) read() {
	gate, asked := r.p.opts.Pace.Gate(r.t.group.GroupName), r.t.maxNums
	if gate == nil || asked == 0 {
		r.readAll(r.t.dice)
		return
	}
	pass := gate.Admit(new(r.t.poll()), r.t.turn)
	r.t.maxNums = pass.Messages
	r.readAll(rand.IntN(math.MaxInt32)) // short answers must begin at every queue equally often
	r.t.maxNums = asked
	pass.Done(r.got.msgs)
	if pass.Messages == 0 {
		r.gate = gate
	}
}

// waitsForTurn reports whether a pop has found messages that its group may not have yet.
func (r *popRun) waitsForTurn() bool {
	return r.gate != nil && (r.rest > 0 || r.incomplete) && r.failed == nil && !r.t.turn.Last() && !r.p.opts.Polls.Full()
}

// awaitTurn holds a pop at its group's gate. The next held pop is woken, because it may belong to a member that is not
// paused, and needs its own place in the line.
func (p *Pop) awaitTurn(gate *pace.Gate, pending *remoting.Pending, target popTarget) {
	pending.Reply.Reset()
	gate.Wait(new(target.poll()), target.turn, target.deadline, pending.Conn(), func(turn *pace.Turn, reason longpoll.Reason) {
		h := p.held(&target, pending)
		h.target.turn = turn
		h.Resume(reason)
	})
	p.opts.Polls.Wake(target.topic.TopicName, target.group.GroupName, target.queueID)
}

// pausedAt returns the gate that pauses a poll, or nil.
func (p *Pop) pausedAt(group string, poll pace.Poll) *pace.Gate {
	if gate := p.opts.Pace.Gate(group); gate != nil && gate.Pauses(&poll) {
		return gate
	}
	return nil
}

// awaitResume holds the notification of a paused group or member. A limit is left to the pop that follows.
func (h *heldNotification) awaitResume(gate *pace.Gate) {
	p, t := h.pop, h.target
	if t.turn.Last() || p.opts.Polls.Full() {
		h.answer(remoting.NotificationResponse{})
		return
	}
	gate.Wait(new(t.poll()), t.turn, t.deadline, h.pending.Conn(), func(turn *pace.Turn, reason longpoll.Reason) {
		h.target.turn = turn
		h.Resume(reason)
	})
	p.opts.Polls.Wake(t.topic.TopicName, t.group.GroupName, t.queueID)
}

func (l *litePop) poll() pace.Poll {
	return pace.Poll{Topic: l.parent, QueueID: longpoll.AnyQueue, ConnID: l.connID, ClientID: l.client.ID(), Most: max(l.maxNums, 1)}
}

// readAtPace is read for as many messages as the group may have. It sets l.gate if the request is held back.
func (l *litePop) readAtPace(reply *remoting.Reply) (answered bool) {
	l.gate = nil
	gate, asked := l.pop.opts.Pace.Gate(l.group), l.maxNums
	switch {
	case gate == nil || asked == 0:
		return l.kind == longpoll.Pop && l.read(reply)
	case l.kind == longpoll.Notification:
		l.gate = l.pop.pausedAt(l.group, l.poll())
		return false
	}
	pass := gate.Admit(new(l.poll()), l.turn)
	if pass.Messages == 0 {
		l.returnCold()
		l.gate = gate
		return false
	}
	l.maxNums, l.handed = pass.Messages, 0
	answered = l.read(reply)
	l.maxNums = asked
	pass.Done(l.handed)
	return answered
}

// awaitTurn holds a request at l.gate, and lets another member of a wildcard group have its wake-up.
func (l *litePop) awaitTurn() {
	service, client := l.pop.opts.Lite, l.client
	l.gate.Wait(new(l.poll()), l.turn, l.deadline, l.pending.Conn(), func(turn *pace.Turn, reason longpoll.Reason) {
		l.turn = turn
		l.Resume(reason)
	})
	service.PassOn(client)
}
