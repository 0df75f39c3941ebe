// Package assignment (internal to WheelMQ) divides a topic's queues among the members of a consumer group, for clients
// that leave rebalancing to the broker. It also stores whether a group pops or pulls.
package assignment

import (
	"cmp"
	"slices"

	"github.com/wheelmq/wheelmq/remoting"
)

// Names of the allocation strategies in RocketMQ 5.5.0.
const (
	Averagely         = "AVG"
	AveragelyByCircle = "AVG_BY_CIRCLE"
)

// anyQueue is the queue id that stands for all queues of a broker.
const anyQueue = -1

// strategy returns the queues of clients[index]. Both lists are sorted.
type strategy func(queues []remoting.MessageQueue, clients []string, index int) []remoting.MessageQueue

var strategies = map[string]strategy{Averagely: averagely, AveragelyByCircle: byCircle}

// Pull returns the queues of a pulling client, or none for a non-member. ok is false for an unknown strategy.
func Pull(
	name string, queues []remoting.MessageQueue, clients []string, client string,
) (share []remoting.MessageQueue, ok bool) {
	divide, ok := strategies[name]
	if !ok {
		return nil, false
	}
	index, member := slices.BinarySearch(clients, client)
	if !member || len(queues) == 0 {
		return nil, true
	}
	return divide(sorted(queues), clients, index), true
}

// Pop returns the queues of a popping client: its own and those of the next sharing members. If sharing is not
// positive or covers all members, it returns one entry per broker with queue ID -1, which means every queue.
func Pop(
	name string, queues []remoting.MessageQueue, clients []string, client string, sharing int,
) (share []remoting.MessageQueue, ok bool) {
	divide, ok := strategies[name]
	switch {
	case !ok:
		return nil, false
	case sharing <= 0 || sharing >= len(clients)-1:
		return everyBroker(queues), true
	}
	index, member := slices.BinarySearch(clients, client)
	if !member || len(queues) == 0 {
		return nil, true
	}
	queues = sorted(queues)
	if len(clients) > len(queues) {
		return []remoting.MessageQueue{queues[index%len(queues)]}, true
	}
	for i := range sharing + 1 {
		share = append(share, divide(queues, clients, (index+i)%len(clients))...)
	}
	return slices.Compact(sorted(share)), true
}

// everyBroker returns one anyQueue entry per broker.
func everyBroker(queues []remoting.MessageQueue) []remoting.MessageQueue {
	all := slices.Clone(queues)
	for i := range all {
		all[i].QueueID = anyQueue
	}
	return slices.Compact(sorted(all))
}

// averagely assigns consecutive queues. The first clients take the remainder.
func averagely(queues []remoting.MessageQueue, clients []string, index int) []remoting.MessageQueue {
	size, more := len(queues)/len(clients), len(queues)%len(clients)
	from := index*size + min(index, more)
	if index < more {
		size++
	}
	return queues[from : from+size]
}

// byCircle assigns queues round robin.
func byCircle(queues []remoting.MessageQueue, clients []string, index int) (share []remoting.MessageQueue) {
	for i := index; i < len(queues); i += len(clients) {
		share = append(share, queues[i])
	}
	return share
}

// sorted returns a copy in the order that clients use.
func sorted(queues []remoting.MessageQueue) []remoting.MessageQueue {
	queues = slices.Clone(queues)
	slices.SortFunc(queues, func(a, b remoting.MessageQueue) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.BrokerName, b.BrokerName), cmp.Compare(a.QueueID, b.QueueID))
	})
	return queues
}
