package processor

import (
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/remoting"
)

// Handlers on an event loop create groups and topics through this file. The new row exists at once, and the response waits
// until the row is durable. Call these functions before the exchange is deferred. Other implementations of the tables'
// interfaces have no file to wait for.

// findGroup returns a group, or nil. If creator is nil, nothing is created, and a missing group that a request could create
// has the default settings.
func findGroup(groups groupFinder, name []byte, creator *remoting.Exchange) *subscription.Config {
	table, ok := groups.(*subscription.Table)
	switch {
	case !ok:
		return groups.Find(name)
	case creator == nil:
		return table.Preview(name)
	}
	group, write := table.FindAsync(name)
	write.Hold(creator)
	return group
}

// groupTopic returns a retry or dead-letter topic, and creates it if needed. It returns nil while the topic is being deleted.
func groupTopic(ex *remoting.Exchange, topics retryTopics, name string, queues int32) *topic.Config {
	const perm = topic.PermRead | topic.PermWrite
	table, ok := topics.(*topic.Table)
	if !ok {
		return topics.CreateRetry(name, queues, perm)
	}
	config, write := table.CreateRetryAsync(name, queues, perm)
	write.Hold(ex)
	return config
}

// markUnitSub flags the retry topic of a group in unit mode.
func markUnitSub(ex *remoting.Exchange, topics retryTopics, name string) {
	if table, ok := topics.(*topic.Table); ok {
		table.MarkUnitSubAsync(name).Hold(ex)
	} else {
		topics.MarkUnitSub(name)
	}
}

// holder returns what holds the poll's response, before or after detach.
func (p *poll) holder() remoting.Holder {
	if p.pending != nil {
		return p.pending
	}
	return p.ex
}
