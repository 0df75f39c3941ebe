package timer

import (
	"context"
	"runtime/debug"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wheelmq/wheelmq/internal/base/scrape"
	"github.com/wheelmq/wheelmq/metrics"
	wheel "github.com/wheelmq/wheelmq/store/timer"
)

// register registers the metrics and the health check. Metrics that RocketMQ also has keep its names.
func (s *Service) register() error {
	late := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "wheelmq_timer_delivery_latency", Help: "Seconds between a timer message's due time and its delivery.",
		Buckets: []float64{0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 1, 5, 30, 300},
	})
	s.delivery.lateness = late
	if s.opts.Health != nil {
		s.opts.Health.Register("timers", s.check)
	}
	status := metrics.Flag("rocketmq_timer_service_status", "1 while timers are delivered; 0 if the service is off, stalled or hung.", s.running)
	return metrics.Register(s.opts.Metrics, "timer", status, late, collector{&s.stats}, s.stats.pendingTable(), s.stats.flowTable(),
		metrics.Counter("wheelmq_timer_delivered_total", "Timer messages delivered, parked or lost.", s.Delivered),
		metrics.Counter("wheelmq_timer_cancelled_total", "Timer messages cancelled.", s.delivery.cancelled.Load),
		metrics.Counter("wheelmq_timer_parked_total", "Timer messages parked.", s.parked.Load),
		metrics.Counter("wheelmq_timer_unreadable_total", "Pending timer messages that could not be read.",
			s.records.unreadable.Load),
		metrics.Gauge("wheelmq_timer_staged_bytes", "Size of the copies that let timer messages be read sequentially.", s.stager.stage.Bytes),
		metrics.Counter("wheelmq_timer_staged_written_bytes_total", "Bytes written for these copies.", s.stager.written.Load),
		metrics.Gauge("wheelmq_timer_names", "Pending keyed or recurring timer messages.", s.names.count),
		metrics.Counter("wheelmq_timer_names_rebuilt_total", "Rebuilds of the table of timer keys after a failed read.",
			s.mender.rebuilds.Load),
		metrics.Counter("wheelmq_timer_unread_total", "Records unreadable while listing, counting or changing timers.",
			s.records.scanErrors.Load))
}

type gauge struct {
	desc  *prometheus.Desc
	value func(st *stats) int64
}

var gauges = []gauge{
	newStoredGauge("rocketmq_timer_enqueue_lag", "Records of the timer queue that are not enqueued yet.",
		func(st *stats) int64 { return st.enqueueLag }),
	newStoredGauge("rocketmq_timer_enqueue_latency_milliseconds", "Age of the oldest record not enqueued yet.",
		func(st *stats) int64 { return st.enqueueLagMs }),
	newStoredGauge("rocketmq_timer_dequeue_lag", "Timer messages past due and not delivered.",
		func(st *stats) int64 { return st.overdue }),
	newStoredGauge("rocketmq_timer_dequeue_latency_milliseconds", "Lateness of the oldest overdue timer message.",
		func(st *stats) int64 { return st.progress.BehindMs }),
	newGauge("wheelmq_timer_loaded", "Timer messages loaded into memory.",
		func(st *stats) int64 { return st.inMemory }),
	newGauge("wheelmq_timer_waiting", "Due timer messages that their topic is rejecting.",
		func(st *stats) int64 { return st.blocked }),
	newGauge("wheelmq_timer_near_entries", "Timer messages and cancels that reference the commit log.",
		func(st *stats) int64 { return st.files.Near }),
	newGauge("wheelmq_timer_far_entries", "Timer messages and cancellations in long-term timer files.",
		func(st *stats) int64 { return st.files.Far }),
	newGauge("wheelmq_timer_near_bytes", "Size of the timer logs.",
		func(st *stats) int64 { return st.files.NearBytes }),
	newGauge("wheelmq_timer_far_bytes", "Size of the long-term timer files.",
		func(st *stats) int64 { return st.files.FarBytes }),
	newGauge("wheelmq_timer_files", "Number of timer files.",
		func(st *stats) int64 { return int64(st.files.Files) }),
	newGauge("wheelmq_timer_damaged", "Total entries found missing from corrupt timer files.",
		func(st *stats) int64 { return st.damaged }),
}

func newGauge(name, help string, value func(st *stats) int64) gauge {
	return gauge{prometheus.NewDesc(name, help, nil, nil), value}
}

// newStoredGauge returns a gauge with RocketMQ's storage labels.
func newStoredGauge(name, help string, value func(st *stats) int64) gauge {
	labels := prometheus.Labels{"storage_type": "local", "storage_medium": "disk"}
	return gauge{prometheus.NewDesc(name, help, nil, labels), value}
}

// collector exports one snapshot of the statistics without blocking on the loop.
type collector struct{ stats *statsCache }

// Describe implements prometheus.Collector.
func (c collector) Describe(ch chan<- *prometheus.Desc) {
	for i := range gauges {
		ch <- gauges[i].desc
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	st := c.stats.get()
	for i := range gauges {
		ch <- prometheus.MustNewConstMetric(gauges[i].desc, prometheus.GaugeValue, float64(gauges[i].value(st)))
	}
}

// delayBounds are the upper bounds of rocketmq_delay_message_latency_seconds.
var delayBounds = [...]int64{60, 600, 3600, 43200, 86400, 259200}

// topicStats counts the timers of a real topic since the start.
type topicStats struct {
	in, out   int64
	delays    [len(delayBounds) + 1]int64 // histogram of the delay left when enqueued
	delayMs   int64                       // sum of the delays
	changedAt int64                       // time of the last arrival
	hash      topicHash                   // see hashOfCount
}

func (f *topicStats) enqueued(delayMs, now int64) {
	delayMs = max(0, delayMs)
	at := 0
	for at < len(delayBounds) && delayMs > delayBounds[at]*1000 {
		at++
	}
	f.in++
	f.changedAt = now
	f.delays[at]++
	f.delayMs += delayMs
}

var storedLabels = []string{"topic", "storage_type", "storage_medium"}

func (c *statsCache) pendingTable() *scrape.Table {
	return &scrape.Table{
		Labels:  storedLabels,
		Columns: []scrape.Column{{Name: "rocketmq_timing_messages", Help: "Pending timer messages by topic, without recalled and canceled ones."}},
		Read: func(rows *scrape.Rows) {
			for name, p := range c.get().topics {
				rows.Add([]string{name, "local", "disk"}, float64(p.Messages))
			}
		},
	}
}

func (c *statsCache) flowTable() *scrape.Table {
	return &scrape.Table{
		Labels: storedLabels,
		Columns: []scrape.Column{
			{Kind: scrape.Counter, Name: "rocketmq_timer_enqueue_total", Help: "Timer messages enqueued since the start, by topic."},
			{Kind: scrape.Counter, Name: "rocketmq_timer_dequeue_total", Help: "Timer messages delivered, cancelled, parked or lost, by topic."},
			{
				Kind: scrape.Histogram, Name: "rocketmq_delay_message_latency_seconds", Bounds: delayBounds[:],
				Help: "Remaining delay of timer messages when they are enqueued.",
			},
		},
		Read: func(rows *scrape.Rows) {
			var values []float64
			for name, flow := range c.get().topicStats {
				values = append(values[:0], float64(flow.in), float64(flow.out))
				for _, n := range flow.delays {
					values = append(values, float64(n))
				}
				values = append(values, float64(flow.delayMs)/1000)
				rows.Add([]string{name, "local", "disk"}, values...)
			}
		},
	}
}

// CountAt returns the number of entries in the second of a TIMER_OUT_MS; see Distribution.
func (s *Service) CountAt(outMs int64) (n int64) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for _, tl := range s.state.timelines {
		n += tl.countAt(outMs / 1000)
	}
	return n
}

// Progress is a snapshot of the service's position. Times are on the message clock.
type Progress struct {
	// ReadMs is the time up to which all due messages are delivered.
	ReadMs int64
	// QueueOffset is the next timer queue offset to enqueue; Max is the end of the queue.
	QueueOffset, Max int64
	// BehindMs is how late the first undelivered message is.
	BehindMs int64
	// Pending is the result of Count.
	Pending int64
	// TakenIn and Due are the messages enqueued and delivered per second in the last checkpoint interval.
	TakenIn, Due float64
	// Saves counts the checkpoints since the start; SavedAtMs is the time of the last.
	Saves, SavedAtMs int64
}

// Progress returns the current progress, or the last known if the loop is blocked.
func (s *Service) Progress() Progress { return s.stats.get().progress }

func (s *Service) progressAt(now int64) Progress {
	behind := s.behind(now)
	return Progress{
		ReadMs: now - behind, BehindMs: behind, QueueOffset: s.state.queueOffset, Max: s.records.queueEnd(),
		Pending: s.count(),
		TakenIn: s.saver.rates.enqueued, Due: s.saver.rates.dequeued, Saves: s.saver.saves, SavedAtMs: s.saver.savedAt,
	}
}

// TopicPending counts the pending messages of a real topic.
type TopicPending struct {
	// Messages leaves out an estimate of those that are cancelled by key, so it may be too low. Stored includes them.
	Messages, Stored int64
	ChangedAtMs      int64 // time of the last arrival since the start
}

// PendingOf returns the counts by real topic. They include every acknowledged message, unless the loop is blocked; then
// they are the last known. The caller must not modify the map.
func (s *Service) PendingOf() map[string]TopicPending {
	st := s.stats.get()
	if st.enqueueLag > 0 && s.opts.Enabled && !s.following.Load() {
		st = s.stats.wait(true)
	}
	return st.topics
}

// PendingIn is PendingOf for a few topics. Its cost does not depend on the others, unless the loop is blocked.
func (s *Service) PendingIn(topics []string) map[string]int64 {
	counts := make(map[string]int64, len(topics))
	exact := s.stats.underLock(s.opts.Enabled && !s.following.Load(), func() {
		replaced := s.names.replacedByTopic()
		s.state.expireRecalls(s.clock.NowMillis())
		for _, name := range topics {
			gone := replaced[name] + s.state.recalls.of(name)
			if t := s.state.topics.All()[name]; t != nil && t.Pending > gone {
				counts[name] = t.Pending - gone
			}
		}
	})
	if exact {
		return counts
	}
	last, known := s.PendingOf(), make(map[string]int64, len(topics)) // counts may still be written
	for _, name := range topics {
		known[name] = last[name].Messages
	}
	return known
}

// Held is Count after the waiting records are enqueued, so that a cancel among them does not count as a message.
// It is never cached, and waits for a blocked loop.
func (s *Service) Held() int64 {
	debug.SetPanicOnFault(true)
	if s.opts.Enabled {
		s.enqueuer.enqueue(s.clock.NowMillis())
	}
	return s.Count()
}

// distributionStep is the number of seconds counted per acquisition of the lock.
const distributionStep = 3600

// Distribution counts entries by their distance from now in seconds: [0, within[0]), [within[0], within[1]) and so
// on. It leaves out the messages that were replaced, or cancelled by ID or name, since the start.
func (s *Service) Distribution(within []int64) []int64 {
	counts := make([]int64, len(within))
	now := s.clock.NowMillis()
	for _, tl := range s.state.timelines {
		begin := tl.now(now) / 1000
		at := begin
		for i, distance := range within {
			for end := begin + distance; at < end; {
				step := min(end, at+distributionStep)
				counts[i] += s.countBetween(tl, at, step)
				at = step
			}
		}
	}
	return counts
}

// countBetween takes the lock and counts the entries of the seconds [from, to).
func (s *Service) countBetween(tl *timeline, from, to int64) (n int64) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for at, ok := tl.wheel.NextFrom(max(from, tl.wheel.LowWatermark())); ok && at < to; at, ok = tl.wheel.NextFrom(at + 1) {
		n += tl.countAt(at)
	}
	return n
}

// rates are the enqueue and delivery rates between two samples.
type rates struct {
	enqueued, dequeued float64 // per second
	offset, out        int64   // queue offset and deliveries at the last sample
	at                 int64   // wire clock time of the last sample
}

func (r *rates) update(now, offset, out int64) {
	if passed := float64(now-r.at) / 1000; passed > 0 {
		r.enqueued, r.dequeued = float64(max(0, offset-r.offset))/passed, float64(out-r.out)/passed
	}
	r.offset = offset
	r.out = out
	r.at = now
}

// stats is an immutable snapshot for metrics, health and tools.
type stats struct {
	progress     Progress
	enqueueLag   int64
	inMemory     int64
	blocked      int64 // due messages whose topic refuses them
	files        wheel.Stats
	damaged      int64 // entries that were ever found missing
	topics       map[string]TopicPending
	topicStats   map[string]topicStats
	enqueueLagMs int64
	overdue      int64  // messages past due
	problem      string // reason for degraded health, or ""
}

func (s *Service) collectStats() *stats {
	now := s.clock.NowMillis()
	st := &stats{
		progress: s.progressAt(now), enqueueLag: s.enqueuer.lag(), enqueueLagMs: s.enqueuer.lagMs(now),
		inMemory: int64(s.state.loaded + s.delivery.inFlight), blocked: s.delivery.blocked.count(),
		damaged: s.state.damage.before + s.state.damaged(), overdue: s.pastDue(now), problem: s.problem(now),
		topics: make(map[string]TopicPending), topicStats: make(map[string]topicStats),
	}
	replaced := s.names.replacedByTopic()
	s.state.expireRecalls(now)
	for name, t := range s.state.topics.All() {
		// Timers outlive their topic until they are parked, so the deletion itself is too early to remove the series.
		if t.Pending == 0 && s.opts.Topics.Get([]byte(name)) == nil {
			s.state.topics.Forget(name)
			continue
		}
		st.topicStats[name] = t.Stats
		if pending := t.Pending - replaced[name]; pending > 0 {
			st.topics[name] = TopicPending{Messages: max(0, pending-s.state.recalls.of(name)), Stored: pending, ChangedAtMs: t.Stats.changedAt}
		}
	}
	for _, tl := range s.state.timelines {
		stats := tl.wheel.Stats()
		st.files.Near += stats.Near
		st.files.Far += stats.Far
		st.files.NearBytes += stats.NearBytes
		st.files.FarBytes += stats.FarBytes
		st.files.Files += stats.Files
	}
	return st
}

// damaged returns the number of entries found missing since the start.
func (s *state) damaged() (n int64) {
	for _, tl := range s.timelines {
		stats := tl.wheel.Stats()
		n += stats.Damaged
	}
	return max(n, s.damage.since)
}

// statsWaitMs is how long a reader waits for the lock before it takes the cached stats. Later readers do not wait at
// all until the lock has been free again.
const statsWaitMs = 500

// statsCache keeps the last stats, so that monitoring works while the loop is blocked on a disk.
type statsCache struct {
	*env
	enqueuer *enqueuer
	collect  func() *stats // needs state.mu

	mu       sync.Mutex // guards the fields below; taken after state.mu
	last     *stats
	next     chan struct{} // closed after the next refresh; nil if none is requested
	timedOut bool          // a wait for next has timed out
	catchUp  bool          // the next refresh enqueues the waiting records first

	closed bool // no more refresh goroutines start
	wg     sync.WaitGroup
}

// close waits for the refresh goroutine.
func (c *statsCache) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.wg.Wait()
}

// get returns fresh stats, or the cached ones if the lock stays busy. It is called without the lock.
func (c *statsCache) get() *stats {
	if c.state.mu.TryLock() {
		defer c.state.mu.Unlock()
		return c.refresh()
	}
	return c.wait(false)
}

// wait has another goroutine refresh the stats, and returns the cached ones if that takes too long.
func (c *statsCache) wait(catchUp bool) *stats {
	c.mu.Lock()
	c.catchUp = c.catchUp || catchUp
	if c.closed {
		defer c.mu.Unlock()
		return c.last
	}
	if c.next == nil {
		next := make(chan struct{})
		c.next = next
		c.wg.Go(func() { c.await(next) })
	}
	next, late := c.next, c.timedOut
	c.mu.Unlock()
	if !late && sleep(context.Background(), c.opts.WireClock, statsWaitMs, next) {
		c.mu.Lock()
		c.timedOut = c.next == next
		c.mu.Unlock()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}

// underLock has another goroutine call read with the lock, and reports whether that happened in time.
func (c *statsCache) underLock(catchUp bool, read func()) bool {
	done := make(chan struct{})
	c.mu.Lock()
	if c.closed || c.timedOut {
		c.mu.Unlock()
		return false
	}
	c.wg.Go(func() {
		defer close(done)
		c.state.mu.Lock()
		defer c.state.mu.Unlock()
		if catchUp && c.enqueuer.lag() > 0 {
			c.enqueueWaiting()
		}
		read()
	})
	c.mu.Unlock()
	return !sleep(context.Background(), c.opts.WireClock, statsWaitMs, done)
}

// enqueueWaiting takes in the records that the loop has not read yet. The caller holds state.mu.
func (c *statsCache) enqueueWaiting() {
	if !c.state.closed {
		debug.SetPanicOnFault(true)
		c.enqueuer.catchUp(c.clock.NowMillis(), c.state.yieldLock)
	}
}

// await refreshes the cache as soon as it gets the lock.
func (c *statsCache) await(done chan struct{}) {
	defer close(done)
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	c.mu.Lock()
	c.next, c.timedOut = nil, false
	catchUp := c.catchUp
	c.catchUp = false
	c.mu.Unlock()
	if catchUp {
		c.enqueueWaiting()
	}
	c.refresh()
}

func (c *statsCache) refresh() *stats {
	st := c.collect()
	c.mu.Lock()
	c.last = st
	c.mu.Unlock()
	return st
}
