package backend

import (
	"sync/atomic"

	"github.com/wheelmq/wheelmq/internal/shard"
)

// Permission bits of a topic.
const (
	permInherit = 1
	permWrite   = 2
	permRead    = 4
)

// Mixed is the type of a topic that takes messages of every type.
const Mixed = "MIXED"

// Topic is the route and the message type of a topic. Callers must not change it.
type Topic struct {
	Name   string
	Type   string  // the attribute message.type
	Shares []Share // sorted by broker name
	// Provisional marks the route that a topic will have once its first message creates it.
	Provisional bool

	loadedMs atomic.Int64
	turn     atomic.Uint32
}

// Share is one broker's part of a topic.
type Share struct {
	Broker Broker
	IDs    []int64 // of the master and its replicas, ascending
	// ReadQueues and WriteQueues are 0 without the permission.
	ReadQueues, WriteQueues int32

	perm int32
}

// Brokers returns the brokers that have the topic.
func (t *Topic) Brokers() []Broker {
	brokers := make([]Broker, len(t.Shares))
	for i := range t.Shares {
		brokers[i] = t.Shares[i].Broker
	}
	return brokers
}

// Readers returns the brokers at which the topic can be read.
func (t *Topic) Readers() (brokers []Broker) {
	for i := range t.Shares {
		if t.Shares[i].ReadQueues > 0 {
			brokers = append(brokers, t.Shares[i].Broker)
		}
	}
	return brokers
}

// Share returns the part of the named broker, or nil.
func (t *Topic) Share(broker string) *Share {
	for i := range t.Shares {
		if t.Shares[i].Broker.Name() == broker {
			return &t.Shares[i]
		}
	}
	return nil
}

// Reader returns the named broker if it can be read, else another one that can, else nil.
func (t *Topic) Reader(preferred string) Broker {
	if share := t.Share(preferred); share != nil && share.ReadQueues > 0 {
		return share.Broker
	}
	first := t.turn.Add(1)
	for i := range uint32(len(t.Shares)) {
		if share := &t.Shares[(first+i)%uint32(len(t.Shares))]; share.ReadQueues > 0 {
			return share.Broker
		}
	}
	return nil
}

// WriteQueue picks the queue of a sharding key, or the next one in turn for an empty key.
// The broker is nil if no queue is writable.
func (t *Topic) WriteQueue(shardingKey string) (b Broker, queueID int32) {
	if shardingKey == "" {
		// Brokers alternate, so that a client's retry avoids the one that failed.
		for range t.Shares {
			turn, n := t.turn.Add(1), uint32(len(t.Shares))
			if share := &t.Shares[turn%n]; share.WriteQueues > 0 {
				return share.Broker, int32(turn / n % uint32(share.WriteQueues))
			}
		}
	}
	var queues int32
	for i := range t.Shares {
		queues += t.Shares[i].WriteQueues
	}
	queueID = shard.Of(shardingKey, queues)
	for _, share := range t.Shares {
		if queueID < share.WriteQueues {
			return share.Broker, queueID
		}
		queueID -= share.WriteQueues
	}
	return nil, 0
}
