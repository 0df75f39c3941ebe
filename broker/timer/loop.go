package timer

import (
	"context"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// checkCounters is set only by tests. It runs after each pass.
var checkCounters func(*Service)

// pass is one iteration of the timer loop. It enqueues new records, loads the next seconds, delivers one batch of every
// due bucket and records in p when the loop must run again.
//
// From phase 2 on it holds state.mu, so that no cancel or reschedule comes between the decision to deliver a message and
// its append. A callee that releases the lock temporarily says so.
func (s *Service) pass(now int64, p *due.Plan) {
	if checkCounters != nil {
		defer checkCounters(s)
	}
	// A replica delivers nothing. It only tracks the master's deliveries in the log.
	if s.following.Load() {
		s.follow(now, p)
		return
	}

	// 1. Move new records from the timer queue into the wheel. This comes first because one of them may cancel a
	// message that is due in this pass, or be due itself.
	if s.enqueuer.enqueue(now) > 0 && !s.opts.InOrder {
		s.linger(now, p)
	}

	// 2. Collect the results of earlier appends. Confirmed copies free capacity for the deliveries below.
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	s.delivery.collectFlights()
	retry := s.enqueuer.nextRetry(now)
	p.DueAt(retry)

	// 3. Stop if the state is incomplete: the index of timer keys is being rebuilt, or recovery is still running.
	if s.mender.mends(p) {
		return
	}
	if s.enqueuer.replaying() || s.handover.takingOver() {
		// The rest of the queue may cancel or reschedule any message, so nothing may be delivered yet.
		p.Busy = retry == never || !s.delivery.landed()
		return
	}

	// 4. Load the upcoming seconds into memory. Only loaded buckets are delivered, so an overdue second needs this first.
	for _, tl := range s.state.timelines {
		s.loader.load(tl, tl.now(now))
		s.loader.findPeaks(tl, p)
	}

	// 5. Deliver, unless a fault rule stalls delivery, the store has just rejected an append, or too many copies are
	// unconfirmed. The limit of one batch per queue bounds the time for which the lock is held.
	switch {
	case p.Stalled:
		first, _ := s.state.timelines.firstLoaded(now)
		p.Withheld = first <= now
	case now < s.delivery.storeRetry.At:
		p.DueAt(s.delivery.storeRetry.At)
	case !s.delivery.full():
		p.DueAt(s.delivery.deliverAll(now))
	}

	// 6. Drop finished seconds and plan the next pass from what the delivery has left.
	for _, tl := range s.state.timelines {
		s.advance(tl, tl.now(now))
		s.addWork(tl, now, p)
	}
	// Tell the back pressure on keyed sends whether a delivery is imminent.
	if s.names.count() > 0 {
		first, _ := s.state.timelines.firstLoaded(now)
		s.intake.pressed.Store(first <= now+pressedMs && !p.Stalled)
	}
	p.WakeAt(s.state.expireDelivered(now))
	p.Busy = !s.delivery.landed() || s.loader.repairs > 0 || s.waitsForFiles(now)

	// 7. Append the records that replaced keyed timers still need. Update the retention pin last, because every phase
	// above can change the oldest log offset that is needed.
	s.series.flush(now, p)
	p.Again = p.Again || s.names.failure() != nil
	s.pin.update()
}

// advance drops finished buckets and moves the low watermark, the first second that is not done, past them.
func (s *Service) advance(tl *timeline, tlNow int64) {
	for len(tl.loaded) > 0 {
		b := tl.loaded[0]
		if !b.finished() || b.endMs() > tlNow {
			break
		}
		if err := tl.wheel.Done(b.second); err != nil {
			s.log.WithError(err).WithField("timeline", tl.name).Error("cannot finish a one-second timer slot")
			break
		}
		tl.forgetRemovals(b.second)
		b.close()
		tl.loaded[0] = nil
		tl.loaded = tl.loaded[1:]
		s.state.version++
	}
	for _, b := range tl.loaded {
		if b.finished() && b.endMs() <= tlNow {
			b.trim()
		}
	}
	// Seconds without messages have no bucket, so the watermark must pass them separately.
	over := tlNow/1000 - 1
	if over < tl.wheel.LowWatermark() || (len(tl.loaded) > 0 && tl.loaded[0].second <= over) || tl.loadedTo < over {
		return
	}
	// Skipping empty seconds needs no checkpoint, so the version stays.
	if err := tl.wheel.Done(over); err != nil {
		s.log.WithError(err).WithField("timeline", tl.name).Error("cannot advance the timer low watermark")
	}
}

// addWork records in p when a timeline next needs the loop: to deliver, to load a second or to retry a read.
func (s *Service) addWork(tl *timeline, now int64, p *due.Plan) {
	tlNow := tl.now(now)
	s.addLoadedWork(tl, now, p)
	p.Again = p.Again || tl.loading != nil
	second, more := tl.next()
	if more && !tl.notReady {
		p.WakeAt(max(toMessageTime(tl.loadFrom(second)*1000, tlNow, now), now+1))
	}
	if tl.readError != "" {
		p.WakeAt(now + blockedPollMs)
	}
	if tl.wall && hasWallClock(tl.clock) && (more || len(tl.loaded) > 0) {
		p.WakeAt(now + wallPollMs) // nothing signals a step of the wall clock
	}
	if !s.opts.InOrder || !more || !tl.idle() {
		return
	}
	if second < tl.wheel.NearEnd() && !tl.notReady {
		p.Again = true // load it to learn its exact due time
		return
	}
	p.DueAt(max(now+1, toMessageTime(s.lister.firstFar(tl), tlNow, now)))
	// firstFar released the lock, so the result may be stale.
	p.Again = p.Again || tl.farVersion != s.state.version
}

// addLoadedWork adds the next work of the loaded buckets to p.
func (s *Service) addLoadedWork(tl *timeline, now int64, p *due.Plan) {
	tlNow := tl.now(now)
	for _, b := range tl.loaded {
		at := s.delivery.nextDue(b)
		if len(b.held.list) > 0 {
			at = b.dueWithoutWaiting() // the prefetcher wakes the loop for the others
		}
		switch {
		case at == never && b.endMs() > tlNow:
			// An empty bucket pins the commit log until advance drops it.
			p.WakeAt(toMessageTime(b.endMs(), tlNow, now))
		case at > tlNow:
			p.DueAt(toMessageTime(at, tlNow, now))
		case b.awaitsRepair(tlNow):
			p.WakeAt(toMessageTime(b.endMs()+repairHoldMs, tlNow, now))
		case p.Stalled || now < s.delivery.storeRetry.At || s.delivery.full():
			// The end of each of these conditions wakes the loop.
		default:
			p.Again = true
		}
	}
}

// blockedPollMs is the retry interval for unreadable files.
const blockedPollMs = 1000

// wallPollMs is the interval at which the wall clock is checked for steps.
const wallPollMs = 500

// waitsForFiles reports whether a second is being read, a due one waits for its sort or, with InOrder, any job is running.
func (s *Service) waitsForFiles(now int64) bool {
	for _, tl := range s.state.timelines {
		if tl.awaitsRead() || (s.opts.InOrder && tl.jobs > 0 && tl.jobError == nil) {
			return true
		}
		if !tl.notReady || tl.readError != "" {
			continue
		}
		if second, ok := tl.next(); ok && second <= tl.now(now)/1000 {
			return true
		}
	}
	return false
}

// After enqueuing, the loop ignores arrivals for lingerMs, because a wake-up costs as much as enqueuing ten records.
// While short delays arrive it uses lingerSoonMs.
const (
	lingerMs     = 5
	lingerSoonMs = 1
	soonMs       = 100  // the longest delay that counts as short
	soonForMs    = 1000 // how long more short delays are expected
)

// Soon announces a message with a short delay, so that the loop batches arrivals for lingerSoonMs only.
func (s *Service) Soon(now int64) {
	if before := s.soonUntil.Swap(now + soonForMs); before <= now {
		s.loop.Wake()
	}
}

// Arrived wakes the loop for a new timer record. The store calls it for every record, so it must be fast.
func (s *Service) Arrived(a store.Arrival) {
	if a.Topic == message.TopicTimer && !s.following.Load() {
		s.loop.Arrived()
	}
}

// Recheck makes the loop read Options.Stall again.
func (s *Service) Recheck() { s.loop.Wake() }

// Settle waits until all earlier arrivals are enqueued and all due messages are delivered and confirmed. It returns
// the time of the next due message or retry, or math.MaxInt64. The service must be started.
func (s *Service) Settle(ctx context.Context) (next int64, err error) {
	if !s.opts.Enabled {
		return never, nil
	}
	return s.loop.Settle(ctx)
}

// linger lets further arrivals accumulate instead of waking the loop.
func (s *Service) linger(now int64, p *due.Plan) {
	p.Linger = true
	p.WakeAt(now + lingerMs)
	if s.soonUntil.Load() > now {
		p.WakeAt(now + lingerSoonMs)
	}
}
