package broker

import (
	"context"
	"fmt"
	"iter"
	"math"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/broker/delayed"
	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/broker/schedule"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/message"
)

// Pending is an undelivered delay-level or timer message.
type Pending struct {
	ID              string // valid while the message is pending
	Due             int64  // ms on the wall clock
	Level           int64  // delay level; 0 for a timer
	Wall            bool   // the message follows a step of the wall clock; a relative delay does not
	QueueOffset     int64  // of its level's queue
	CommitLogOffset int64  // bytes

	read     func() (message.Record, error)
	orphaned func(*message.Record) string
}

// WhyOrphaned returns why the message will be parked when it is due, or "". rec is the result of Read.
func (p *Pending) WhyOrphaned(rec *message.Record) string {
	if p.orphaned == nil {
		return ""
	}
	return p.orphaned(rec)
}

// Read returns the message addressed to its target.
func (p *Pending) Read() (message.Record, error) {
	rec, err := p.read()
	if err != nil {
		return rec, fmt.Errorf("broker: %w", err)
	}
	return rec, nil
}

// EachPending visits the delayed messages due at or after fromMs, in due order, until visit returns an error. It does
// not block delivery, so it may visit a message that was just delivered. unread counts the unreadable messages and
// cancellations.
func (b *Broker) EachPending(fromMs int64, visit func(p Pending) error) (unread int64, err error) {
	return b.pendingLister().each(b.timer.List(fromMs), fromMs, visit)
}

// EachPendingAfter is EachPending without the timer messages that come before one that is due at fromMs, and without that.
func (b *Broker) EachPendingAfter(fromMs int64, wall bool, commitLogOffset int64, visit func(p Pending) error) (unread int64, err error) {
	list := b.timer.List(fromMs).After(wall, commitLogOffset)
	return b.pendingLister().each(list, fromMs, visit)
}

// SweepPending visits the delayed messages that are due in [fromMs, toMs) in no order, in linear time. A toMs of 0 means
// no end. A message is valid during the call.
func (b *Broker) SweepPending(ctx context.Context, fromMs, toMs int64, visit func(*delayed.Message) error) (unread int64, err error) {
	const end = clock.Never / 2 // leaves room for the offset of the wall clock
	if toMs <= 0 || toMs > end {
		toMs = end
	}
	r := delayed.Range{FromMs: min(max(0, fromMs), end), ToMs: toMs, Before: math.MaxInt64}
	return b.pending.Sweep(ctx, r, visit)
}

// PendingMoved returns the end of the log, and counts the pending messages of a topic that a sweep since a log offset may
// have missed: those that were moved, and those on their way to another broker group.
func (b *Broker) PendingMoved(topic string, since int64) (n, end int64) {
	end = b.store.Published()
	b.EachInTransit(func(target []byte, _ int64, _ []byte) {
		if string(target) == topic {
			n++
		}
	})
	return n + b.pending.Moved(topic, min(since, end), end), end
}

// Swept returns a message of SweepPending as EachPending would. It can be read during the visit.
func (b *Broker) Swept(m *delayed.Message) Pending {
	if level, ok := m.Level(); ok {
		return b.pendingLister().level(level, m.WallMs)
	}
	return b.pendingLister().timed(m.Timer(), m.WallMs)
}

// EachInTransit visits the pending messages that have left for another broker group, which has not confirmed them. The
// arguments are valid during the call, and dueMs is on the wall clock.
func (b *Broker) EachInTransit(visit func(topic []byte, dueMs int64, properties []byte)) {
	offset := clock.WallOffsetMillis(b.opts.Clock)
	b.cluster.transfer.EachInTransit(func(v *message.View, at message.Due) {
		visit(delayed.Topic(v), at.OnWall(offset), v.Properties)
	})
}

// pendingLister merges the pending messages of both delay services.
type pendingLister struct {
	schedule *schedule.Service
	timer    *timer.Service
	topics   due.Topics
	clock    clock.Clock
	log      logrus.FieldLogger
}

func (b *Broker) pendingLister() *pendingLister {
	return &pendingLister{b.schedule, b.timer, b.topics, b.opts.Clock, b.opts.Log}
}

func (w *pendingLister) each(list *timer.Listing, fromMs int64, visit func(p Pending) error) (unread int64, err error) {
	nextLevel, stopLevels := iter.Pull(w.schedule.Pending())
	defer stopLevels()
	nextTimer, stopTimers := iter.Pull(list.All())
	defer stopTimers()
	offset := clock.WallOffsetMillis(w.clock)
	l, levels := nextLevel()
	t, timers := nextTimer()
	for levels || timers {
		var p Pending
		levelDue, timerDue := l.Due+offset, message.Due{Ms: t.Due, Wall: t.Wall}.OnWall(offset)
		if levels && (!timers || levelDue <= timerDue) {
			p = w.level(l, levelDue)
			l, levels = nextLevel()
		} else {
			p = w.timed(t, timerDue)
			t, timers = nextTimer()
		}
		if p.Due < fromMs {
			continue
		}
		if err := visit(p); err != nil {
			return list.Unread(), err
		}
	}
	return list.Unread(), nil
}

func (w *pendingLister) level(l schedule.PendingMessage, dueMs int64) Pending {
	return Pending{
		ID: delayed.LevelID(l), Due: dueMs, Level: l.Level, QueueOffset: l.QueueOffset,
		CommitLogOffset: l.CommitLogOffset, read: func() (message.Record, error) { return w.readLevel(l) },
		orphaned: func(rec *message.Record) string {
			return due.WhyOrphaned(w.topics, []byte(rec.Topic), rec.Properties, l.CommitLogOffset)
		},
	}
}

func (w *pendingLister) readLevel(l schedule.PendingMessage) (message.Record, error) {
	rec, err := w.schedule.Read(l)
	if err != nil {
		w.log.WithError(err).WithField("level", l.Level).Error("cannot read a pending message for a listing")
	}
	return rec, err
}

func (w *pendingLister) timed(t timer.PendingTimer, dueMs int64) Pending {
	return Pending{
		ID: t.ID().String(), Due: dueMs, Wall: t.Wall, CommitLogOffset: t.CommitLogOffset,
		read:     func() (message.Record, error) { return w.timer.Read(t) },
		orphaned: func(rec *message.Record) string { return w.timer.WhyOrphaned(t, rec.Topic, rec.Properties) },
	}
}

// CancelPending removes a pending message. It returns the errors of packages timer and schedule.
func (b *Broker) CancelPending(ctx context.Context, id string) error {
	if t, ok := timer.ParseID(id); ok {
		return b.timer.Cancel(ctx, t)
	}
	_, err := b.pending.ChangeLevel(ctx, id, nil)
	return err
}

// FireNow makes a pending message due now.
func (b *Broker) FireNow(ctx context.Context, id string) error {
	if t, ok := timer.ParseID(id); ok {
		return b.timer.FireNow(ctx, t)
	}
	_, err := b.pending.ChangeLevel(ctx, id, &message.Due{Ms: clock.Ceil(b.opts.Clock)})
	return err
}

// Reschedule sets a pending message's due time and returns its new ID. A delay-level message becomes a timer message.
func (b *Broker) Reschedule(ctx context.Context, id string, atMs int64) (string, error) {
	if t, ok := timer.ParseID(id); ok {
		moved, err := b.timer.Reschedule(ctx, t, atMs)
		return moved.String(), err
	}
	at, err := b.timer.DueAt(atMs)
	if err != nil {
		return "", err
	}
	moved, err := b.pending.ChangeLevel(ctx, id, &at)
	return moved.String(), err
}

// EachParked visits the parked messages; see park.Service.Each.
func (b *Broker) EachParked(from int64, visit func(p park.Parked, v *message.View) error) error {
	return b.park.Each(from, visit)
}

// Redrive moves a parked message to its target. It returns the errors of package park or, during a drain, bulk.ErrState.
func (b *Broker) Redrive(ctx context.Context, offset int64) error {
	release, err := b.cluster.drain.Keep()
	if err != nil {
		return fmt.Errorf("%w: %w", bulk.ErrState, err)
	}
	defer release()
	return b.park.Redrive(ctx, offset)
}

// DropParked discards a parked message.
func (b *Broker) DropParked(offset int64) error { return b.park.Drop(offset) }

// delayed returns the number of pending delay-level and timer messages by target topic.
func (b *Broker) delayed() map[string]int64 {
	counts := b.schedule.PendingOf()
	for name, p := range b.timer.PendingOf() {
		counts[name] += p.Messages
	}
	return counts
}

// delayedIn is delayed for a few topics.
func (b *Broker) delayedIn(topics []string) map[string]int64 {
	counts := b.schedule.PendingIn(topics)
	for name, n := range b.timer.PendingIn(topics) {
		counts[name] += n
	}
	return counts
}

// timerOut returns the TIMER_OUT_MS of a pending message by topic and UNIQ_KEY. Only test servers use this linear
// search.
func (b *Broker) timerOut(topicName string, uniqKey []byte) (outMs int64, ok bool) {
	for p := range b.timer.Pending() {
		rec, err := b.timer.Read(p)
		if err != nil || rec.Topic != topicName {
			continue
		}
		if key, _ := message.PropertyGet(rec.Properties, message.PropertyUniqKey); string(key) == string(uniqKey) {
			return message.TimerOutOf(rec.Properties)
		}
	}
	return 0, false
}
