package history

import (
	"cmp"
	"slices"
	"time"
)

// Allowances are what a group with a RocketMQ broker may do. A group of WheelMQ brokers has none.
type Allowances struct {
	// Early is how much sooner a timer may fire: RocketMQ rounds down to timerPrecisionMs.
	Early time.Duration
	// Doubles lets RocketMQ store a delayed message or a transaction again, and any master repeat deliveries.
	Doubles bool
}

// staleProgress is the age beyond which a new master must know of a consumer's progress.
const staleProgress = 30 * time.Second

// period is a time in which the master changed.
type period struct{ from, to time.Time }

type checker struct {
	*History
	Report
	allowed   Allowances
	sends     map[string]Send
	copies    map[string]int
	failovers []period
}

// Check checks a history.
func Check(h *History, allowed Allowances) Report {
	c := &checker{History: h, allowed: allowed, sends: make(map[string]Send), copies: make(map[string]int)}
	var acknowledged []Send
	for _, s := range h.Sends {
		c.sends[s.ID] = s
		if s.Acknowledged() {
			acknowledged = append(acknowledged, s)
			c.Count("acknowledged: "+string(s.Kind), 1)
		}
	}
	for _, at := range h.Restarts {
		c.failovers = append(c.failovers, period{at, at})
	}
	for _, delivery := range h.Overdue {
		c.Violate(Undelivered, "%s was overdue", delivery)
	}
	c.checkMasters(acknowledged)
	for queue := range h.Queues {
		c.checkQueue(queue)
	}
	for _, s := range acknowledged {
		c.checkKept(s)
	}
	for _, consumer := range h.Consumers {
		c.checkConsumer(consumer)
	}
	c.checkSightings()
	c.checkChanges()
	c.checkShared()
	c.checkLanes()
	for _, o := range h.Once {
		c.checkOnce(o)
	}
	return c.Report
}

// checkMasters checks that the acknowledgements describe one log with one writer at a time. A deposed master that
// acknowledges names either an offset in its successor's epoch, or one before what its successor has acknowledged.
func (c *checker) checkMasters(acknowledged []Send) {
	slices.SortStableFunc(acknowledged, func(a, b Send) int { return cmp.Compare(a.LogOffset, b.LogOffset) })
	for i := 1; i < len(acknowledged); i++ {
		a, b := acknowledged[i-1], acknowledged[i]
		sameEpoch := c.epoch(a) == c.epoch(b)
		switch {
		case a.LogOffset == b.LogOffset:
			c.Violate(TwoMasters, "%v and %v have one offset", a, b)
		case a.Broker != b.Broker && sameEpoch && len(c.EpochStarts) > 0:
			c.Violate(TwoMasters, "%v and %v are in one epoch", a, b)
		case a.Broker != b.Broker || !sameEpoch:
			c.failovers = append(c.failovers, period{a.Began, b.Ended})
			c.Count(Failovers, 1)
		}
	}
	c.checkSequence(TwoMasters, acknowledged)
}

func (c *checker) epoch(s Send) int {
	i, _ := slices.BinarySearch(c.EpochStarts, s.LogOffset+1)
	return i
}

// checkSequence checks that no message stands before one that was acknowledged before it was sent.
func (c *checker) checkSequence(rule Rule, sends []Send) {
	var latest Send
	for _, s := range sends {
		if s.Acknowledged() && s.Ended.Before(latest.Began) {
			c.Violate(rule, "%v stands before %v", latest, s)
		}
		if s.Began.After(latest.Began) {
			latest = s
		}
	}
}

func (c *checker) checkQueue(queue int) {
	var plain []Send
	for offset, id := range c.Queues[queue] {
		s, sent := c.sends[id]
		c.copies[id]++
		switch {
		case !sent || s.forbidden() || s.Queue != queue:
			c.Violate(Phantom, "queue %d holds %q at %d", queue, id, offset)
		case c.copies[id] > 1 && c.allowed.Doubles && s.Kind != Plain && !slices.Contains(c.OurCopies[queue], offset):
			c.Count(CopiesRocketMQ, 1)
		case c.copies[id] > 1:
			c.Violate(Doubled, "queue %d holds %v again at %d", queue, s, offset)
		case !s.Acknowledged():
			c.Count("stored without an acknowledgement", 1)
		}
		if s.Kind == Plain {
			plain = append(plain, s)
		}
	}
	c.checkSequence(Disorder, plain)
}

func (c *checker) checkKept(s Send) {
	switch {
	case s.Owed() && c.copies[s.ID] == 0:
		c.Violate(Lost, "%v", s)
	case s.Kind == Plain && c.stored(s.Queue, s.QueueOffset) != s.ID:
		c.Violate(Lost, "%v is not at its queue offset %d", s, s.QueueOffset)
	}
}

// stored returns the ID at a place, or "".
func (c *checker) stored(queue int, offset int64) string {
	if queue >= len(c.Queues) || offset < 0 || offset >= int64(len(c.Queues[queue])) {
		return ""
	}
	return c.Queues[queue][offset]
}

func (c *checker) checkConsumer(consumer Consumer) {
	got := make(map[string][]Delivery)
	next := make(map[int]int64) // by queue
	for _, d := range consumer.Deliveries {
		s, at := c.sends[d.ID], d.At.Format(TimeFormat)
		if c.copies[d.ID] == 0 || d.Offset != Retried && c.stored(d.Queue, d.Offset) != d.ID {
			c.Violate(Phantom, "%s got %q at %s; queue %d lacks it at %d", consumer.Name, d.ID, at, d.Queue, d.Offset)
		}
		if early := s.Due.Sub(d.At); early > c.lead(s, d.At) {
			c.Violate(Early, "%s got %v at %s, %v early", consumer.Name, s, at, early)
		}
		if consumer.Ordered && d.Offset > next[d.Queue] {
			c.Violate(Disorder, "%s got offset %d of queue %d at %s, before %d",
				consumer.Name, d.Offset, d.Queue, at, next[d.Queue])
		}
		next[d.Queue] = max(next[d.Queue], d.Offset+1)
		if before := got[d.ID]; len(before) >= max(1, c.copies[d.ID]) {
			c.checkRepeat(consumer.Name, d, before)
		}
		got[d.ID] = append(got[d.ID], d)
	}
	c.Count("deliveries: "+consumer.Name, len(consumer.Deliveries))
	for _, s := range c.Sends {
		if s.Owed() && c.copies[s.ID] > 0 && len(got[s.ID]) == 0 {
			c.Violate(Undelivered, "%s never got %v", consumer.Name, s)
		}
	}
}

// lead returns how early a message may be. An instant means the broker's wall clock, so a clock that was ahead while
// the message waited excuses as much. Nothing excuses a delay that was cut short.
func (c *checker) lead(s Send, delivered time.Time) (lead time.Duration) {
	for _, step := range c.Steps {
		if s.Kind == At && step.From.Before(delivered) && (step.To.IsZero() || step.To.After(s.Began)) {
			lead = max(lead, step.By)
		}
	}
	if s.Kind == At || s.Kind == After {
		lead += c.allowed.Early
	}
	return lead
}

// checkRepeat looks for the reason of a second delivery. Consumers' progress reaches the slaves after the master has
// confirmed it, so a new master may repeat the latest deliveries.
func (c *checker) checkRepeat(consumer string, d Delivery, before []Delivery) {
	s, last := c.sends[d.ID], before[len(before)-1]
	unconfirmed := func(d Delivery) bool { return !d.Confirmed }
	explains := func(p period) bool {
		return p.to.After(s.Began) && p.from.Before(d.At) && p.from.Sub(last.At) < staleProgress
	}
	switch {
	case slices.ContainsFunc(before, unconfirmed):
		c.Count(RepeatsUnconfirmed, 1)
	case c.allowed.Doubles || slices.ContainsFunc(c.failovers, explains):
		c.Count(RepeatsFailover, 1)
	default:
		c.Violate(Repeated, "%s got %v at %s and %s", consumer, s, last.At.Format(TimeFormat), d.At.Format(TimeFormat))
	}
}
