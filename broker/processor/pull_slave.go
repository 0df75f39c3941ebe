package processor

import (
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
)

func (p *Pull) onSlave() bool { return p.opts.Slave != nil && p.opts.Slave() }

// masterHid reports whether a pull on a slave asks for messages that its master has purged or let expire.
func (r *pullPoll) masterHid() bool {
	name := r.topic.TopicName
	if parent, _, ok := lightname.SplitLite(name); ok {
		name = parent
	}
	return r.offset < r.got.min && r.p.opts.HiddenAsTold != nil && r.p.opts.HiddenAsTold(name)
}

// aheadOfCommit reports whether the messages before a pull's offset are stored and wait for their confirmation. A consumer can get
// them from a slave first. PullOffsetMoved would make it drop the queue until its next rebalance.
func (r *pullPoll) aheadOfCommit() bool {
	return r.offset > r.got.max && r.queue != nil && r.p.opts.NextOffset != nil && r.offset <= r.p.opts.NextOffset(r.queue)
}

// keepOffset undoes the correction of an offset outside the queue, because the offset may be valid on another replica.
func (got *pulled) keepOffset(offset int64) {
	got.code, got.next = remoting.PullRetryImmediately, offset
	if offset > got.max {
		got.code = remoting.PullNotFound
	}
}

// withholdUnconfirmed ends a read before the messages that a failover may take back. A pull at that point gets an
// error instead of a long poll, because the messages are in the queue already and no arrival would end the poll.
func (r *pullPoll) withholdUnconfirmed() {
	if r.p.opts.ConfirmedMax == nil {
		return
	}
	r.got.max = min(r.got.max, r.p.opts.ConfirmedMax(r.queue))
	if r.offset >= r.got.max {
		r.got.set(remoting.ServiceNotAvailable, "the slaves have not confirmed the next message", r.offset)
	}
}

// suggestBroker returns the id of the broker that should serve the next pull. Reads of old messages go to a slave,
// unless the group has a limit or a pause.
func (r *pullPoll) suggestBroker() int64 {
	switch {
	case !r.p.settings.Load().SlaveRead || r.p.opts.Pace.Gate(r.group.GroupName) != nil:
		return 0
	case r.disk.Before(r.queue, r.got.next, r.hotFrom()):
		return r.group.WhichBrokerWhenConsumeSlowly
	case r.p.onSlave():
		return 0
	}
	return r.group.BrokerID
}
