package processor

import (
	"github.com/wheelmq/wheelmq/broker/internal/consume/pace"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// grpcClientID returns the client of the proxy in this process, or "". Each of its polls has a connection of its own.
func grpcClientID(conn remoting.Conn) string {
	if local, ok := conn.(interface{ GRPCClientID() string }); ok {
		return local.GRPCClientID()
	}
	return ""
}

func (t *pullTarget) poll() pace.Poll {
	return pace.Poll{Topic: t.topic.TopicName, QueueID: t.queueID, ConnID: t.connID, ClientID: t.grpcID, Most: max(t.maxNums, 1)}
}

// collectAtPace is collect for as many messages as the group may have. It also returns the gate at which the pull must
// wait, or nil.
func (p *Pull) collectAtPace(queue *store.ConsumeQueue, t *pullTarget, got *pulled, reply *remoting.Reply) (pass pace.Pass, _ *pace.Gate) {
	gate := p.opts.Pace.Gate(t.group.GroupName)
	if gate == nil {
		p.collect(queue, t, got, reply)
		return pass, nil
	}
	pass = gate.Admit(new(t.poll()), t.turn)
	if pass.Messages > 0 {
		shortened := *t
		shortened.maxNums = pass.Messages
		p.collect(queue, &shortened, got, reply)
		return pass, nil
	}
	got.code, got.status = remoting.PullNotFound, "HELD_BACK"
	got.next = t.offset
	if t.turn.Last() || p.opts.Polls.Full() {
		return pass, nil
	}
	return pass, gate
}

// awaitTurn holds a pull that has messages, until its group may have them.
func (p *Pull) awaitTurn(gate *pace.Gate, pending *remoting.Pending, target pullTarget) {
	pending.Reply.Reset()
	if target.deadline == 0 {
		target.deadline = p.opts.WireClock.NowMillis() + p.holdMs(target.suspendMs)
	}
	gate.Wait(new(target.poll()), target.turn, target.deadline, pending.Conn(), func(turn *pace.Turn, reason longpoll.Reason) {
		held := p.hold(pending, target, 0)
		defer held.release()
		held.target.turn = turn
		held.Resume(reason)
	})
}
