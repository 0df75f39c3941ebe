package pop

import (
	"fmt"
	"math"
	"slices"

	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// Import makes a standby's windows equal to those that its master exported, and journals the differences. The store
// must have published the master's log as of then. The caller imports the consumer offsets next, and calls neither
// Import nor Promote concurrently.
func (s *Service) Import(body []byte) error {
	watermark, windows, err := decodeWindows(body)
	if err != nil || !s.standby.Load() {
		return err
	}
	s.delete(func(k *Key) bool { return windows[*k] == nil })
	for k, state := range windows {
		if err := s.window(k).become(state); err != nil {
			return fmt.Errorf("pop: %w", err)
		}
	}
	s.reviver.from.Store(watermark)
	return nil
}

// FollowRocketMQ drops a standby's windows: a RocketMQ master keeps its pops in the revive topic, which a promotion
// reads. The caller has imported that master's consumer offsets.
func (s *Service) FollowRocketMQ() error {
	s.importer.present.Store(true)
	if !s.standby.Load() || len(s.all()) == 0 {
		return nil
	}
	// The saved offsets may still point past the messages in flight.
	if err := s.opts.Offsets.Save(); err != nil {
		return fmt.Errorf("pop: %w", err)
	}
	s.delete(func(*Key) bool { return true })
	return nil
}

// become changes a window to the master's state. The messages go first, so that a crash cannot leave the cursor past
// one that the journal lacks.
func (w *Window) become(to *windowState) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range to.runs {
		if err := w.holdRun(&to.runs[i]); err != nil {
			return err
		}
	}
	if w.cursor != to.cursor || !w.block.equal(to.block) {
		if _, err := w.writeBlock(to.block, to.cursor, true); err != nil {
			return err
		}
	}
	w.cursor = to.cursor
	w.committed = to.cursor
	w.block = to.block
	return w.keepOnly(to.offsets)
}

// holdRun adds the messages of a run that are new or changed. w.mu is held.
func (w *Window) holdRun(run *flightRun) error {
	changed := slices.DeleteFunc(run.offsets, func(at int64) bool { return run.describes(w.flights.find(at)) })
	if len(changed) == 0 {
		return nil
	}
	w.record.begin(w.id).int(run.popTime).int(run.due-run.popTime).int(int64(run.state)).offsets(0, changed)
	file, _, err := w.write(recordInFlight, true)
	if err != nil {
		return err
	}
	for _, at := range changed {
		w.hold(at, entry{run.popTime, run.due, file, run.state})
	}
	return nil
}

// keepOnly removes all other messages. Each may have left as a retry, so the journal ties its removal to the present
// log: after a cut it is in flight again. w.mu is held.
func (w *Window) keepOnly(offsets []int64) (err error) {
	lastByte := w.s.opts.Store.Published() - 1
	w.flights.each(0, math.MaxInt64, func(at int64, e *entry) bool {
		if len(offsets) > 0 && offsets[0] == at {
			offsets = offsets[1:]
		} else if err = w.writeRevived(at, e.popTime, lastByte); err == nil {
			w.remove(at)
		}
		return err == nil
	})
	return err
}

func (b *block) equal(c *block) bool {
	if b == nil || c == nil {
		return b == c
	}
	return b.popTime == c.popTime && b.attempt == c.attempt && slices.Equal(b.msgs, c.msgs)
}

// Promote ends the standby. Receipt handles of the old master stay valid, and messages whose retry is in the log are
// not revived again.
func (s *Service) Promote() error {
	if !s.standby.Load() {
		return nil
	}
	r, from := &recovery{s: s}, s.reviver.from.Load()
	if s.inFlight.Load() > 0 {
		s.eachRetry(func(q *store.ConsumeQueue) int64 { return q.Search(from) }, func(v *message.View) { r.matchCopy(v) })
	}
	if r.err != nil {
		return fmt.Errorf("pop: %w", r.err)
	}
	s.importer.takeOver()
	s.scheduleAll()
	s.standby.Store(false)
	s.loop.Wake()
	return nil
}

// eachRetry visits the records of every retry and dead-letter queue from an offset on. That is less than the log.
func (s *Service) eachRetry(first func(*store.ConsumeQueue) int64, visit func(*message.View)) {
	for _, name := range s.opts.Store.QueueTopics() {
		if _, derived := topic.GroupOf(name); !derived {
			continue
		}
		for _, q := range s.opts.Store.Queues(name) {
			for at := first(q); at < q.Max(); at++ {
				s.with(q, at, visit)
			}
		}
	}
}

// with visits a message if it is readable. An unreadable one causes at most a second retry.
func (s *Service) with(q *store.ConsumeQueue, at int64, visit func(*message.View)) {
	var v message.View
	if u, ok := q.Unit(at); ok {
		_ = s.opts.Store.With(u.CommitLogOffset, u.Size, &v, func() { visit(&v) })
	}
}
