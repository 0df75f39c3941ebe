package longpoll

import (
	"sync/atomic"

	"github.com/wheelmq/wheelmq/store"
)

// Kind is the type of a held request.
type Kind uint8

// Kinds of waiters.
const (
	Pull Kind = iota
	Pop
	Notification
)

// AnyQueue is the queue id of a pop or notification that takes from every queue.
const AnyQueue = -1

// RocketMQ's defaults of maxPopPollingSize and popPollingSize.
const (
	defaultMaxPops         = 100_000
	defaultMaxPopsPerQueue = 1024
)

// forceEvery is popLongPollingForceNotifyInterval: at these offsets a pop is resumed whatever its filter.
const forceEvery = 800

type popQueueKey struct {
	topic, group string
	kind         Kind
}

// popQueue holds the pops, or the notifications, of one group and topic, by queue ID. Its methods require the lock of its shard.
type popQueue struct {
	key     popQueueKey
	shard   *shard
	topics  []string // key.topic, and the group's retry topics for it
	buckets map[int32]*bucket
	// The numbers of waiters, by who evaluates their filter. An arrival reads them without the lock.
	immediate, deferred atomic.Int32
}

// ParkPop is like Park for a pop or notification that also reads the topics that retryTopics names. It returns false if
// too many are held.
func (s *Service) ParkPop(w *Waiter, retryTopics func(group, topic string) []string) bool {
	sh := s.shardOfGroup(w.Topic, w.Group)
	sh.mu.Lock()
	defer sh.unlock()
	if sh.reject(w) {
		return true
	}
	b := sh.popBucket(w, retryTopics)
	if int64(b.n) > s.maxPopsPerQueue.Load() {
		return false
	}
	if s.heldPops.Add(1) > s.maxPops.Load() {
		s.heldPops.Add(-1)
		return false
	}
	sh.hold(w, b)
	return true
}

// popBucket returns the bucket for a pop, and creates it if necessary. sh.mu is held.
func (sh *shard) popBucket(w *Waiter, retryTopics func(group, topic string) []string) *bucket {
	sh.sweep()
	key := popQueueKey{w.Topic, w.Group, w.Kind}
	pq := sh.popQueues[key]
	if pq == nil {
		topics := append([]string{w.Topic}, retryTopics(w.Group, w.Topic)...)
		pq = &popQueue{key: key, shard: sh, topics: topics, buckets: make(map[int32]*bucket)}
		sh.popQueues[key] = pq
		sh.service.topics.add(pq)
	}
	b := pq.buckets[w.QueueID]
	if b == nil {
		b = &bucket{pops: pq}
		pq.buckets[w.QueueID] = b
		sh.newBuckets++
	}
	return b
}

// LimitPops changes Options.MaxPops and Options.MaxPopsPerQueue.
func (s *Service) LimitPops(all, each int) {
	s.maxPops.Store(int64(all))
	s.maxPopsPerQueue.Store(int64(each))
}

// popQueuesOf returns the pop queues that may have waiters for a stored topic.
func (s *Service) popQueuesOf(topic string) []*popQueue {
	if s.heldPops.Load() == 0 {
		return nil
	}
	return s.topics.get(topic)
}

// offer resumes the pops that a new record serves, among those whose filter is not deferred.
func (pq *popQueue) offer(a *store.Arrival) {
	wants := func(w *Waiter) bool { return (!w.deferred && a.Offset%forceEvery == 0) || w.wants(a) }
	taken := pq.next(AnyQueue, wants)
	if pq.key.topic == a.Topic {
		pq.next(a.QueueID, wants)
	} else if !taken {
		pq.nextOfAny(wants)
	}
}

// appendReaders appends the buckets whose pops read a stored queue. All of them read the retry topics.
func (pq *popQueue) appendReaders(list []*bucket, stored queueKey) []*bucket {
	if pq.key.topic != stored.topic {
		for _, b := range pq.buckets {
			list = append(list, b)
		}
		return list
	}
	for _, id := range [...]int32{AnyQueue, stored.queueID} {
		if b := pq.buckets[id]; b != nil {
			list = append(list, b)
		}
	}
	return list
}

// next resumes the first matching waiter for a queue ID, and reports whether there was one.
func (pq *popQueue) next(queueID int32, wants func(*Waiter) bool) bool {
	b := pq.buckets[queueID]
	if b == nil {
		return false
	}
	for w := range b.all {
		if !w.Idle && wants(w) {
			pq.shard.release(w, Arrived)
			return true
		}
	}
	return false
}

// nextOfAny is like next for an arbitrary queue ID.
func (pq *popQueue) nextOfAny(wants func(*Waiter) bool) bool {
	for queueID := range pq.buckets {
		if pq.next(queueID, wants) {
			return true
		}
	}
	return false
}

// Wake resumes one pop and one notification of a group for a stored queue that has messages.
func (s *Service) Wake(topic, group string, queueID int32) {
	s.eachOfGroup(topic, group, func(pq *popQueue) {
		if !pq.next(AnyQueue, anyone) && !pq.next(queueID, anyone) && pq.key.topic != topic {
			pq.nextOfAny(anyone)
		}
	})
}

// WakeAll resumes all pops and notifications of a group that read a stored topic, and returns their number.
func (s *Service) WakeAll(topic, group string) (woken int) {
	s.eachOfGroup(topic, group, func(pq *popQueue) {
		for pq.nextOfAny(anyone) {
			woken++
		}
	})
	return woken
}

// WakeTopic resumes one pop and one notification of each group that reads all queues of a topic.
func (s *Service) WakeTopic(topic string) {
	for _, pq := range s.popQueuesOf(topic) {
		if pq.key.topic == topic {
			pq.shard.mu.Lock()
			pq.next(AnyQueue, anyone)
			pq.shard.unlock()
		}
	}
}

func anyone(*Waiter) bool { return true }

// eachOfGroup calls visit, under the lock, for the pop queues of a group that read a stored topic.
func (s *Service) eachOfGroup(topic, group string, visit func(*popQueue)) {
	for _, pq := range s.popQueuesOf(topic) {
		if pq.key.group == group {
			pq.shard.mu.Lock()
			visit(pq)
			pq.shard.unlock()
		}
	}
}

// HeldPops counts a group's held pops for a queue ID or AnyQueue.
func (s *Service) HeldPops(topic, group string, queueID int32) int {
	sh := s.shardOfGroup(topic, group)
	sh.mu.Lock()
	defer sh.unlock()
	if pq := sh.popQueues[popQueueKey{topic, group, Pop}]; pq != nil && pq.buckets[queueID] != nil {
		return pq.buckets[queueID].n
	}
	return 0
}
