package longpoll

import (
	"hash/maphash"
	"maps"
	"sync"

	"github.com/wheelmq/wheelmq/clock"
)

const (
	// shardsPerProc makes it unlikely that two running goroutines need the same shard.
	shardsPerProc = 4
	// maxShards limits the cost of the operations that visit every shard, such as ConnClosed.
	maxShards = 64
	// connLists is the number of lists in which a shard finds the waiters of a connection.
	connLists = 128
	// sweepAfter is the least number of new buckets between two sweeps of a shard.
	sweepAfter = 64
)

// A shard holds a part of the waiters. Unless noted otherwise, its methods require mu.
type shard struct {
	service *Service

	mu         sync.Mutex // guards all below, and the unexported fields of the shard's waiters; release it with unlock
	queues     map[queueKey]*queue
	popQueues  map[popQueueKey]*popQueue
	newBuckets int // since the last sweep
	due        deadlines
	alarm      int64 // when the timer looks at due next; a later deadline need not wake it
	tickets    uint64
	rejecting  bool   // new waiters are resumed at once
	rejection  Reason // their reason
	resumed    [Nudged + 1]int64

	// The work that unlock passes to the workers.
	plain, filtered chain
	unmatched       *queue

	conns [connLists]*Waiter // heads of lists, by connection ID modulo connLists
}

func newShard(s *Service) *shard {
	return &shard{service: s, queues: make(map[queueKey]*queue), popQueues: make(map[popQueueKey]*popQueue), alarm: clock.Never}
}

func (s *Service) shardOfQueue(key queueKey) *shard { return s.shardOf(key.topic, uint64(key.queueID)) }

func (s *Service) shardOfGroup(topic, group string) *shard {
	return s.shardOf(topic, maphash.String(s.seed, group))
}

func (s *Service) shardOf(topic string, part uint64) *shard {
	return s.shards[(maphash.String(s.seed, topic)+part)%uint64(len(s.shards))]
}

// eachShard calls visit under the lock of each shard.
func (s *Service) eachShard(visit func(*shard)) {
	for _, sh := range s.shards {
		sh.mu.Lock()
		visit(sh)
		sh.unlock()
	}
}

// unlock releases mu. It queues the shard's new work before that, so that Close cannot miss any, and wakes the workers afterwards,
// because that may take a system call.
func (sh *shard) unlock() {
	s := sh.service
	plain := sh.plain.moveTo(&s.plain)
	filtered := sh.filtered.moveTo(&s.filtered)
	if sh.unmatched != nil {
		s.filtered.push(task{unmatched: sh.unmatched})
		sh.unmatched, filtered = nil, true
	}
	sh.mu.Unlock()
	if plain {
		s.plain.wake.Signal()
	}
	if filtered {
		s.filtered.wake.Signal()
	}
}

// queue returns the entry of a queue, and creates it if necessary.
func (sh *shard) queue(key queueKey) *queue {
	q := sh.queues[key]
	if q == nil {
		sh.sweep()
		q = &queue{key: key, shard: sh}
		sh.queues[key] = q
		sh.newBuckets++
	}
	return q
}

// sweep removes the empty buckets once enough new ones have been created to pay for the walk. They are not removed when their last
// waiter leaves, because a consumer that keeps up is held again for every message.
func (sh *shard) sweep() {
	if sh.newBuckets <= len(sh.due)+sweepAfter {
		return
	}
	sh.newBuckets = 0
	maps.DeleteFunc(sh.queues, func(_ queueKey, q *queue) bool { return q.pulls.n == 0 && !q.matching })
	for key, pq := range sh.popQueues {
		maps.DeleteFunc(pq.buckets, func(_ int32, b *bucket) bool { return b.n == 0 })
		if len(pq.buckets) == 0 {
			delete(sh.popQueues, key)
			sh.service.topics.remove(pq)
		}
	}
}

// reject resumes a new waiter if the service is stopping, and reports whether it did.
func (sh *shard) reject(w *Waiter) bool {
	if sh.rejecting {
		w.shard = sh
		w.state, w.reason = ready, sh.rejection
		sh.schedule(w)
	}
	return sh.rejecting
}

// hold puts a waiter into a bucket.
func (sh *shard) hold(w *Waiter, b *bucket) {
	sh.tickets++
	w.shard, w.ticket = sh, sh.tickets
	w.state, w.deferred = parked, b.defers(w)
	b.push(w)
	head := &sh.conns[w.ConnID%connLists]
	if *head != nil {
		(*head).connPrev, w.connNext = w, *head
	}
	*head = w
	sh.due.push(w)
	sh.service.parked.Add(1)
	if w.Deadline < sh.alarm {
		sh.alarm = w.Deadline
		sh.service.kick.Wake()
	}
}

// unpark takes a waiter out of all lists.
func (sh *shard) unpark(w *Waiter, reason Reason) {
	if w.bucket.pops != nil {
		sh.service.heldPops.Add(-1)
	}
	w.bucket.remove(w)
	if w.connPrev != nil {
		w.connPrev.connNext = w.connNext
	} else {
		sh.conns[w.ConnID%connLists] = w.connNext
	}
	if w.connNext != nil {
		w.connNext.connPrev = w.connPrev
	}
	w.connPrev, w.connNext = nil, nil
	sh.due.remove(w)
	w.state, w.reason = ready, reason
	sh.service.parked.Add(-1)
	sh.resumed[reason]++
}

// schedule leaves a ready waiter to the workers.
func (sh *shard) schedule(w *Waiter) {
	if w.Filter != nil && w.Filter.ByProperties() {
		sh.filtered.add(w)
	} else {
		sh.plain.add(w)
	}
}

// release resumes a parked waiter.
func (sh *shard) release(w *Waiter, reason Reason) {
	sh.unpark(w, reason)
	sh.schedule(w)
}

func (sh *shard) releaseAll(reason Reason) {
	for len(sh.due) > 0 {
		sh.release(sh.due[0], reason)
	}
}

func (sh *shard) releaseConn(connID uint64) {
	for w := sh.conns[connID%connLists]; w != nil; {
		next := w.connNext
		if w.ConnID == connID {
			sh.release(w, Gone)
		}
		w = next
	}
}

// stop resumes all current and future waiters. Gone is final.
func (sh *shard) stop(reason Reason) {
	if sh.rejection != Gone {
		sh.rejecting, sh.rejection = true, reason
		sh.releaseAll(reason)
	}
}
