package longpoll

import (
	"slices"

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

// popQueue holds the pops, or the notifications, of one group and topic, by queue ID.
type popQueue struct {
	key    popQueueKey
	retry  []string // the group's retry topics for key.topic
	queues map[int32]*bucket
	held   int
}

// ParkPop is like Park for a pop or notification that also reads the topics that retryTopics names. It returns false if
// too many are held.
func (s *Service) ParkPop(w *Waiter, retryTopics func(group, topic string) []string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refuse(w) {
		return true
	}
	if s.newPopBuckets > s.heldPops+sweepAfter {
		s.sweepPopBuckets()
	}
	pq := s.popQueues[popQueueKey{w.Topic, w.Group, w.Kind}]
	if s.heldPops >= s.opts.MaxPops ||
		(pq != nil && pq.queues[w.QueueID] != nil && pq.queues[w.QueueID].n > s.opts.MaxPopsPerQueue) {
		return false
	}
	if pq == nil {
		pq = s.addPopQueue(popQueueKey{w.Topic, w.Group, w.Kind}, retryTopics(w.Group, w.Topic))
	}
	queue := pq.queues[w.QueueID]
	if queue == nil {
		queue = &bucket{key: bucketKey{w.Topic, w.QueueID}, pops: pq}
		pq.queues[w.QueueID] = queue
		s.newPopBuckets++
	}
	s.heldPops++
	pq.held++
	s.hold(w, queue)
	return true
}

// LimitPops changes Options.MaxPops and Options.MaxPopsPerQueue.
func (s *Service) LimitPops(all, each int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.opts.MaxPops, s.opts.MaxPopsPerQueue = all, each
}

// addPopQueue creates a popQueue. s.mu is held.
func (s *Service) addPopQueue(key popQueueKey, retry []string) *popQueue {
	pq := &popQueue{key: key, retry: retry, queues: make(map[int32]*bucket)}
	s.popQueues[key] = pq
	s.byTopic[key.topic] = append(s.byTopic[key.topic], pq)
	for _, topic := range pq.retry {
		s.byTopic[topic] = append(s.byTopic[topic], pq)
	}
	return pq
}

// sweepAfter is the least number of new buckets between two sweeps.
const sweepAfter = 256

// sweepPopBuckets removes the empty buckets. An arrival leaves them in place, because a consumer that keeps up is held
// again for every message. s.mu is held.
func (s *Service) sweepPopBuckets() {
	s.newPopBuckets = 0
	for _, pq := range s.popQueues {
		for _, queue := range pq.queues {
			if queue.head == nil {
				s.removeBucket(queue)
			}
		}
	}
}

// removeBucket removes an empty bucket, and its popQueue if that was the last. s.mu is held.
func (s *Service) removeBucket(queue *bucket) {
	pq := queue.pops
	delete(pq.queues, queue.key.queueID)
	if len(pq.queues) > 0 {
		return
	}
	delete(s.popQueues, pq.key)
	s.unlist(pq.key.topic, pq)
	for _, topic := range pq.retry {
		s.unlist(topic, pq)
	}
}

func (s *Service) unlist(topic string, pq *popQueue) {
	left := slices.DeleteFunc(s.byTopic[topic], func(other *popQueue) bool { return other == pq })
	if s.byTopic[topic] = left; len(left) == 0 {
		delete(s.byTopic, topic)
	}
}

// resumePops resumes the pops that a new record serves and returns their number. s.mu is held.
func (s *Service) resumePops(a store.Arrival) (released int) {
	for _, pq := range s.byTopic[a.Topic] {
		wants := func(w *Waiter) bool { return a.Offset%forceEvery == 0 || w.wants(&a, s.opts.Records) }
		switch {
		case pq.held == 0:
		case pq.key.topic == a.Topic:
			released += s.next(pq, AnyQueue, wants) + s.next(pq, a.QueueID, wants)
		case s.next(pq, AnyQueue, wants) == 1:
			released++
		default:
			released += s.nextOfAny(pq, wants)
		}
	}
	return released
}

// next resumes the first matching waiter for a queue ID and returns 1, or 0 if there is none. s.mu is held.
func (s *Service) next(pq *popQueue, queueID int32, wants func(*Waiter) bool) int {
	queue := pq.queues[queueID]
	if queue == nil {
		return 0
	}
	for w := queue.head; w != nil; w = w.queueNext {
		if !w.Idle && wants(w) {
			s.release(w, Arrived)
			return 1
		}
	}
	return 0
}

// nextOfAny is like next for an arbitrary queue ID. s.mu is held.
func (s *Service) nextOfAny(pq *popQueue, wants func(*Waiter) bool) int {
	for queueID := range pq.queues {
		if s.next(pq, queueID, wants) == 1 {
			return 1
		}
	}
	return 0
}

// Wake resumes one pop and one notification of a group for a stored queue that has messages.
func (s *Service) Wake(topic, group string, queueID int32) {
	s.eachOfGroup(topic, group, func(pq *popQueue) {
		if s.next(pq, AnyQueue, anyone) == 0 && s.next(pq, queueID, anyone) == 0 && pq.key.topic != topic {
			s.nextOfAny(pq, anyone)
		}
	})
}

// WakeAll resumes all pops and notifications of a group that read a stored topic, and returns their number.
func (s *Service) WakeAll(topic, group string) (woken int) {
	s.eachOfGroup(topic, group, func(pq *popQueue) {
		for s.nextOfAny(pq, anyone) == 1 {
			woken++
		}
	})
	return woken
}

// WakeTopic resumes one pop and one notification of each group that reads all queues of a topic.
func (s *Service) WakeTopic(topic string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, pq := range s.byTopic[topic] {
		if pq.key.topic == topic && s.next(pq, AnyQueue, anyone) == 1 {
			s.wake.Signal()
		}
	}
}

func anyone(*Waiter) bool { return true }

// eachOfGroup calls release, under s.mu, for the waiters of a group that read a stored topic.
func (s *Service) eachOfGroup(topic, group string, release func(*popQueue)) {
	if s.parked.Load() == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, pq := range s.byTopic[topic] {
		if pq.key.group == group {
			release(pq)
			s.wake.Broadcast()
		}
	}
}

// HeldPops counts a group's held pops for a queue ID or AnyQueue.
func (s *Service) HeldPops(topic, group string, queueID int32) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if pq := s.popQueues[popQueueKey{topic, group, Pop}]; pq != nil && pq.queues[queueID] != nil {
		return pq.queues[queueID].n
	}
	return 0
}
