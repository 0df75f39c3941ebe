package processor

import (
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

func (p *Pull) onSlave() bool { return p.opts.Slave != nil && p.opts.Slave() }

// masterHid reports whether a pull on a slave asks for messages that its master has purged or let expire.
func (p *Pull) masterHid(t *pullTarget, got *pulled) bool {
	name := t.topic.TopicName
	if parent, _, ok := lightname.SplitLite(name); ok {
		name = parent
	}
	return t.offset < got.min && p.opts.HiddenAsTold != nil && p.opts.HiddenAsTold(name)
}

// keepOffset undoes the correction of an offset outside a slave's queue: the master may have those messages.
func (got *pulled) keepOffset(offset int64) {
	got.code, got.next = remoting.PullRetryImmediately, offset
	if offset > got.max {
		got.code = remoting.PullNotFound
	}
}

// withholdUnconfirmed ends a read before the messages that a failover may take back. A pull that reaches them gets an
// error instead of a long poll, because they are in the queue already and no arrival would end the poll.
func (p *Pull) withholdUnconfirmed(queue *store.ConsumeQueue, t *pullTarget, got *pulled) {
	if p.opts.ConfirmedMax == nil {
		return
	}
	got.max = min(got.max, p.opts.ConfirmedMax(queue))
	if t.offset >= got.max {
		got.code = remoting.ServiceNotAvailable
		got.status = "the slaves have not confirmed the next message"
		got.next = t.offset
	}
}

// suggestBroker returns the id of the broker that should serve the next pull. Reads of old messages go to a slave,
// unless the group has a limit or a pause.
func (p *Pull) suggestBroker(queue *store.ConsumeQueue, t *pullTarget, next int64) int64 {
	switch {
	case !p.settings.Load().SlaveRead || p.opts.Pace.Gate(t.group.GroupName) != nil:
		return 0
	case p.records.old(queue, next):
		return t.group.WhichBrokerWhenConsumeSlowly
	case p.onSlave():
		return 0
	}
	return t.group.BrokerID
}
