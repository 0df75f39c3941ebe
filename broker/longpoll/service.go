package longpoll

import (
	"hash/maphash"
	"runtime"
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
	seed   maphash.Seed
	shards []*shard
	topics topicIndex

	maxPops, maxPopsPerQueue atomic.Int64
	parked, heldPops         atomic.Int64                        // all waiters, and those in pop queues
	attended                 [maxAttended]atomic.Pointer[Waiter] // to be resumed by Attend

	plain, filtered pool         // the second has all work for expensive filters
	kick            tasks.Signal // wakes the timer
	closed          atomic.Bool
	wg              sync.WaitGroup
}

// New returns a service that does nothing until Start.
func New(opts Options) (*Service, error) {
	if opts.MaxPops <= 0 {
		opts.MaxPops = defaultMaxPops
	}
	if opts.MaxPopsPerQueue <= 0 {
		opts.MaxPopsPerQueue = defaultMaxPopsPerQueue
	}
	s := &Service{opts: opts, seed: maphash.MakeSeed(), kick: tasks.NewSignal()}
	for range min(shardsPerProc*runtime.GOMAXPROCS(0), maxShards) {
		s.shards = append(s.shards, newShard(s))
	}
	s.plain.wake.L, s.filtered.wake.L = &s.plain.mu, &s.filtered.mu
	s.LimitPops(opts.MaxPops, opts.MaxPopsPerQueue)
	if err := s.register(); err != nil {
		return nil, err
	}
	return s, nil
}

// Start begins to resume waiters.
func (s *Service) Start() {
	s.wg.Go(s.timer)
	// The event loops need the other half of the processors to receive the next requests. A read may wait for the disk, so one
	// worker is never enough.
	for range max(2, runtime.GOMAXPROCS(0)/2) {
		s.wg.Go(func() { s.work(&s.plain, plainTurn) })
		s.wg.Go(func() { s.work(&s.filtered, filteredTurn) })
	}
}

// Close stops the service. Requests still held are resumed with Gone: the server is
// closing their connections.
func (s *Service) Close() error {
	if s.closed.Swap(true) {
		return nil
	}
	s.eachShard(func(sh *shard) { sh.stop(Gone) })
	s.plain.close()
	s.filtered.close()
	s.kick.Wake()
	s.wg.Wait()
	return nil
}

// StopHolding resumes all current and future waiters with Stopping. A client whose connection closes under a held
// request may otherwise wait until its own timeout.
func (s *Service) StopHolding() { s.eachShard(func(sh *shard) { sh.stop(Stopping) }) }

// TimeOut resumes all current waiters with TimedOut.
func (s *Service) TimeOut() { s.eachShard(func(sh *shard) { sh.releaseAll(TimedOut) }) }

// Waiting returns the number of held requests.
func (s *Service) Waiting() int { return int(s.parked.Load()) }

// Full reports whether the service is at its limit.
func (s *Service) Full() bool { return s.Waiting() >= maxWaiters }

// eachPull calls visit, under the lock, for the held pulls of a queue.
func (s *Service) eachPull(key queueKey, visit func(*Waiter)) {
	sh := s.shardOfQueue(key)
	sh.mu.Lock()
	defer sh.unlock()
	if q := sh.queues[key]; q != nil {
		for w := range q.pulls.all {
			visit(w)
		}
	}
}

// Held lists the held pulls of a queue.
func (s *Service) Held(topic string, queueID int32) (list []Held) {
	s.eachPull(queueKey{topic, queueID}, func(w *Waiter) {
		list = append(list, Held{ConnID: w.ConnID, Group: w.Group, Offset: w.Offset})
	})
	return list
}

// Holds reports whether a pull, pop or notification of a group waits for a topic with so many queues.
func (s *Service) Holds(topic, group string, queues int32) (holds bool) {
	s.eachOfGroup(topic, group, func(pq *popQueue) {
		holds = holds || (pq.key.topic == topic && pq.immediate.Load()+pq.deferred.Load() > 0)
	})
	for id := int32(AnyQueue); id < queues && !holds; id++ {
		s.eachPull(queueKey{topic, id}, func(w *Waiter) { holds = holds || w.Group == group })
	}
	return holds
}

// Nudge resumes a group's held pulls of a queue and returns their number.
func (s *Service) Nudge(topic string, queueID int32, group string) (nudged int) {
	s.eachPull(queueKey{topic, queueID}, func(w *Waiter) {
		if w.Group == group {
			w.shard.release(w, Nudged)
			nudged++
		}
	})
	return nudged
}

// Park holds a pull. The caller must then check the queue again and call Resume if a record arrived meanwhile.
func (s *Service) Park(w *Waiter) {
	key := queueKey{w.Topic, w.QueueID}
	sh := s.shardOfQueue(key)
	sh.mu.Lock()
	if !sh.reject(w) {
		sh.hold(w, &sh.queue(key).pulls)
	}
	sh.unlock()
}

// Resume runs a parked or new waiter on the service's goroutines. It ignores one that was already resumed. It must not be
// concurrent with the call that parks the waiter.
func (s *Service) Resume(w *Waiter) {
	sh := w.shard
	if sh == nil {
		sh = s.shardOfQueue(queueKey{w.Topic, w.QueueID})
	}
	sh.mu.Lock()
	defer sh.unlock()
	switch w.state {
	case parked:
		sh.release(w, Arrived)
	case idle:
		w.state, w.reason = ready, Arrived
		sh.schedule(w)
	}
}

// ConnClosed resumes a connection's waiters with Gone.
func (s *Service) ConnClosed(connID uint64) {
	s.eachShard(func(sh *shard) { sh.releaseConn(connID) })
}
