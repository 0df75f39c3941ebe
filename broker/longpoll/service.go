package longpoll

import (
	"container/heap"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// maxWaiters bounds the memory of held requests. Further pulls are answered at once.
const maxWaiters = 200_000

// workers is the number of goroutines that run resumed requests.
const workers = 2

// Options configure a Service.
type Options struct {
	WireClock clock.Clock
	Records   filter.Records // read by SQL92 filters
	Log       logrus.FieldLogger
	Metrics   prometheus.Registerer // may be nil
	Health    *health.Registry      // may be nil
	// MaxPops bounds all held pops and notifications, MaxPopsPerQueue those of one group, topic and queue
	// (maxPopPollingSize, popPollingSize). The defaults are 100,000 and 1,024.
	MaxPops, MaxPopsPerQueue int
}

// Service holds waiters. Its methods are safe for concurrent use.
type Service struct {
	opts   Options
	parked atomic.Int64 // number of waiters; lets Arrived skip the lock

	mu        sync.Mutex                // guards all below and every Waiter's unexported fields
	queues    map[bucketKey]*bucket     // held pulls
	popQueues map[popQueueKey]*popQueue // held pops and notifications
	byTopic   map[string][]*popQueue    // popQueues by each stored topic that they read
	heldPops  int                       // waiters in popQueues
	// newPopBuckets counts since the last sweep.
	newPopBuckets int
	conns         map[uint64]*Waiter // head of the connection's list
	due           deadlines
	alarm         int64     // when the timer looks at due next; a later deadline need not wake it
	ready         []*Waiter // to be resumed, oldest first
	spare         []*Waiter // an empty ready list for reuse
	closed        bool
	stopping      bool // new waiters are resumed at once

	attended  [maxAttended]*Waiter // to be resumed by Attend
	attending atomic.Int32         // their number; changed under mu

	wake *sync.Cond   // wakes the workers
	kick tasks.Signal // wakes the timer
	wg   sync.WaitGroup

	woken, timedOut, dropped atomic.Int64
}

// New returns a service that does nothing until Start.
func New(opts Options) (*Service, error) {
	if opts.MaxPops <= 0 {
		opts.MaxPops = defaultMaxPops
	}
	if opts.MaxPopsPerQueue <= 0 {
		opts.MaxPopsPerQueue = defaultMaxPopsPerQueue
	}
	s := &Service{
		opts:      opts,
		queues:    make(map[bucketKey]*bucket),
		popQueues: make(map[popQueueKey]*popQueue),
		byTopic:   make(map[string][]*popQueue),
		conns:     make(map[uint64]*Waiter),
		kick:      tasks.NewSignal(),
	}
	s.wake = sync.NewCond(&s.mu)
	if err := s.register(); err != nil {
		return nil, err
	}
	return s, nil
}

// Start begins to resume waiters.
func (s *Service) Start() {
	s.wg.Go(s.timer)
	for range workers {
		s.wg.Go(s.worker)
	}
}

// Close stops the service. Requests still held are resumed with Gone: the server is
// closing their connections.
func (s *Service) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	s.releaseAll(Gone)
	s.mu.Unlock()
	s.wake.Broadcast()
	s.kick.Wake()
	s.wg.Wait()
	return nil
}

// StopHolding resumes all current and future waiters with Stopping. A client whose connection closes under a held
// request may otherwise wait until its own timeout.
func (s *Service) StopHolding() {
	s.mu.Lock()
	s.stopping = true
	s.releaseAll(Stopping)
	s.mu.Unlock()
	s.wake.Broadcast()
}

// TimeOut resumes all current waiters with TimedOut.
func (s *Service) TimeOut() {
	s.mu.Lock()
	s.releaseAll(TimedOut)
	s.mu.Unlock()
	s.wake.Broadcast()
}

// Waiting returns the number of held requests.
func (s *Service) Waiting() int { return int(s.parked.Load()) }

// Full reports whether the service is at its limit.
func (s *Service) Full() bool { return s.Waiting() >= maxWaiters }

// Held lists the held pulls of a queue.
func (s *Service) Held(topic string, queueID int32) (list []Held) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if queue := s.queues[bucketKey{topic, queueID}]; queue != nil {
		for w := queue.head; w != nil; w = w.queueNext {
			list = append(list, Held{ConnID: w.ConnID, Group: w.Group, Offset: w.Offset})
		}
	}
	return list
}

// Holds reports whether a pull, pop or notification of a group waits for a topic with so many queues.
func (s *Service) Holds(topic, group string, queues int32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, kind := range [...]Kind{Pop, Notification} {
		if pq := s.popQueues[popQueueKey{topic, group, kind}]; pq != nil && pq.held > 0 {
			return true
		}
	}
	for id := int32(AnyQueue); id < queues; id++ {
		if queue := s.queues[bucketKey{topic, id}]; queue != nil && queue.has(group) {
			return true
		}
	}
	return false
}

func (b *bucket) has(group string) bool {
	for w := b.head; w != nil; w = w.queueNext {
		if w.Group == group {
			return true
		}
	}
	return false
}

// Nudge resumes a group's held pulls of a queue and returns their number.
func (s *Service) Nudge(topic string, queueID int32, group string) (nudged int) {
	s.mu.Lock()
	if queue := s.queues[bucketKey{topic, queueID}]; queue != nil {
		for w := queue.head; w != nil; {
			next := w.queueNext
			if w.Group == group {
				s.release(w, Nudged)
				nudged++
			}
			w = next
		}
	}
	s.mu.Unlock()
	s.wake.Broadcast()
	return nudged
}

// Park holds a pull. The caller must then check the queue again and call Resume if a record arrived meanwhile.
func (s *Service) Park(w *Waiter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refuse(w) {
		return
	}
	key := bucketKey{w.Topic, w.QueueID}
	queue := s.queues[key]
	if queue == nil {
		queue = pullBuckets.Get().(*bucket)
		queue.key = key
		s.queues[key] = queue
	}
	s.hold(w, queue)
}

// refuse resumes a new waiter if the service is stopping, and reports whether it did. s.mu is held.
func (s *Service) refuse(w *Waiter) bool {
	switch {
	case s.closed:
		w.state, w.reason = ready, Gone
	case s.stopping:
		w.state, w.reason = ready, Stopping
	default:
		return false
	}
	s.ready = append(s.ready, w)
	s.wake.Signal()
	return true
}

// hold puts a waiter into a queue's list. s.mu is held.
func (s *Service) hold(w *Waiter, queue *bucket) {
	queue.push(w)
	if head := s.conns[w.ConnID]; head != nil {
		head.connPrev, w.connNext = w, head
	}
	s.conns[w.ConnID] = w
	w.state = parked
	heap.Push(&s.due, w)
	s.parked.Add(1)
	if w.Deadline < s.alarm {
		s.alarm = w.Deadline
		s.kick.Wake()
	}
}

// Resume runs a parked or new waiter on the service's goroutines. It ignores one that was already resumed.
func (s *Service) Resume(w *Waiter) {
	s.mu.Lock()
	switch {
	case w.state == parked:
		s.release(w, Arrived)
	case w.state == idle:
		w.state, w.reason = ready, Arrived
		s.ready = append(s.ready, w)
	}
	s.mu.Unlock()
	s.wake.Signal()
}

// ConnClosed resumes a connection's waiters with Gone.
func (s *Service) ConnClosed(connID uint64) {
	s.mu.Lock()
	for w := s.conns[connID]; w != nil; w = s.conns[connID] {
		s.release(w, Gone)
	}
	s.mu.Unlock()
	s.wake.Broadcast()
}

// release moves a parked waiter to the ready list. s.mu is held.
func (s *Service) release(w *Waiter, reason Reason) {
	s.unpark(w, reason)
	s.ready = append(s.ready, w)
}

// releaseAll moves every parked waiter to the ready list. s.mu is held.
func (s *Service) releaseAll(reason Reason) {
	for len(s.due) > 0 {
		s.release(s.due[0], reason)
	}
}

// unpark takes a waiter out of all lists. s.mu is held.
func (s *Service) unpark(w *Waiter, reason Reason) {
	queue := w.queue
	queue.remove(w)
	if queue.pops != nil {
		s.heldPops--
		queue.pops.held--
	}
	switch {
	case queue.head != nil:
	case queue.pops != nil && reason == Arrived: // see sweepPopBuckets
	case queue.pops != nil:
		s.removeBucket(queue)
	default:
		delete(s.queues, queue.key)
		pullBuckets.Put(queue)
	}
	if w.connPrev != nil {
		w.connPrev.connNext = w.connNext
	} else if w.connNext != nil {
		s.conns[w.ConnID] = w.connNext
	} else {
		delete(s.conns, w.ConnID)
	}
	if w.connNext != nil {
		w.connNext.connPrev = w.connPrev
	}
	w.connPrev, w.connNext = nil, nil
	heap.Remove(&s.due, w.heapIndex)
	w.state, w.reason = ready, reason
	s.parked.Add(-1)
	switch reason {
	case Arrived:
		s.woken.Add(1)
	case TimedOut:
		s.timedOut.Add(1)
	case Gone:
		s.dropped.Add(1)
	}
}

// worker runs ready waiters.
func (s *Service) worker() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		for len(s.ready) == 0 {
			if s.closed {
				return
			}
			s.wake.Wait()
		}
		batch := s.ready
		s.ready, s.spare = s.spare[:0], nil
		s.mu.Unlock()
		for i, w := range batch {
			s.run(w)
			batch[i] = nil
		}
		s.mu.Lock()
		if s.spare == nil {
			s.spare = batch[:0]
		}
	}
}

func (s *Service) run(w *Waiter) {
	topic, queueID := w.Topic, w.QueueID // the Resumer may reuse w
	defer func() {
		if p := recover(); p != nil {
			s.opts.Log.WithFields(logrus.Fields{
				"topic": topic, "queueId": queueID, "panic": p, "stack": string(debug.Stack()),
			}).Error("panic in a resumed request")
		}
	}()
	// The waiter stays in state ready, so that a late call of Service.Resume has no effect.
	w.Resumer.Resume(w.reason)
}

// timer releases the waiters whose deadline is reached.
func (s *Service) timer() {
	alarm := s.opts.WireClock.NewTimer()
	defer alarm.Disarm()
	for {
		next, closed := s.expire()
		if closed {
			return
		}
		clock.Rearm(alarm, next)
		select {
		case <-alarm.C():
		case <-s.kick:
		}
	}
}

// expire releases the waiters that timed out and returns the next deadline.
func (s *Service) expire() (next int64, closed bool) {
	now := s.opts.WireClock.NowMillis()
	released := false
	s.mu.Lock()
	for len(s.due) > 0 && s.due[0].Deadline <= now {
		s.release(s.due[0], TimedOut)
		released = true
	}
	next = clock.Never
	if len(s.due) > 0 {
		next = s.due[0].Deadline
	}
	s.alarm, closed = next, s.closed
	s.mu.Unlock()
	if released {
		s.wake.Broadcast()
	}
	return next, closed
}
