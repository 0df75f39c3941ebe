package timer

import (
	"errors"
	"slices"
	"strconv"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/disk/keytable"
	"github.com/wheelmq/wheelmq/message"
	wheel "github.com/wheelmq/wheelmq/store/timer"
)

// open resumes from the checkpoint. Without a usable one it scans the far files and replays the timer queue.
func (s *Service) open() error {
	c := s.saver.loadCheckpoint()
	if err := s.markRewound(c); err != nil {
		return err
	}
	c, err := s.handover.takeOver(c)
	if err != nil {
		return err
	}
	if c == nil {
		if err := s.saver.removeCheckpoint(); err != nil {
			return err
		}
	}
	err = s.openFiles(c)
	if (errors.Is(err, wheel.ErrDamaged) || errors.Is(err, keytable.ErrDamaged)) && c != nil {
		s.log.WithError(err).Error("timer files do not match their checkpoint; rebuilding them from the commit log")
		s.state.damage.before = c.damaged
		if err = s.saver.removeCheckpoint(); err == nil {
			c, err = nil, s.openFiles(nil)
		}
	}
	if err != nil {
		return err
	}
	return s.resume(c)
}

// resume restores the state from c, which may be nil.
func (s *Service) resume(c *checkpoint) error {
	var copiesFrom, reached int64
	if c != nil {
		copiesFrom, reached = c.copiesFrom, c.reached
		s.restore(c)
	}
	s.restoreRecalls(c)
	now := s.clock.NowMillis()
	for _, tl := range s.state.timelines {
		tlNow := tl.now(now)
		reached = max(reached, tlNow/1000)
		s.sorter.prepare(tl, tlNow)
	}
	s.saver.reached = reached
	if s.handover.inherited != nil {
		copiesFrom = s.handover.inherit()
	} else if c == nil {
		copiesFrom = s.rebuild()
	}
	return s.findDelivered(copiesFrom, reached, c == nil)
}

// restore loads all of a checkpoint except the timelines.
func (s *Service) restore(c *checkpoint) {
	s.state.queueOffset, s.saver.rates.offset = c.queueOffset, c.queueOffset
	s.state.damage.before = c.damaged
	s.restoreRescheduled(c.rescheduled)
	s.names.restore(c.names)
	s.enqueuer.replayTo = s.records.queueEnd() // newer records may cancel older messages
	for name, n := range c.topics {
		t := s.state.topics.Of(name)
		t.Pending = n
		s.records.inherited.add(hashOfCount(t))
	}
}

// openFiles opens the table of names and the timelines.
func (s *Service) openFiles(c *checkpoint) error {
	var saved [2]*wheel.State
	var rows []byte
	if c != nil {
		saved = c.timelines
		if c.names != nil {
			rows = c.names.rows
		}
	}
	table, err := openNameTable(&s.opts, rows)
	if err != nil {
		return err
	}
	s.names.table.Store(table)
	opts := wheel.Options{FS: s.opts.FS, Dir: dir, Log: s.log}
	lost, err := s.state.timelines.open(opts, saved, s.store.MaxCommitLogOffset(), s.clock)
	s.state.damage.since += lost
	if err != nil {
		return errors.Join(err, table.rows.Close())
	}
	return nil
}

// rebuild prepares a replay of the whole timer queue and returns the log offset from which to search for copies.
func (s *Service) rebuild() (copiesFrom int64) {
	s.countFar()
	if s.neverHadTimers() {
		return s.store.MaxCommitLogOffset()
	}
	if q := s.records.queue(); q != nil {
		s.state.queueOffset = q.Min()
		s.enqueuer.replayTo = q.Max()
		s.enqueuer.rebuilt = true
		if s.opts.Enabled {
			s.log.WithField("records", q.Max()-q.Min()).Warn("no timer checkpoint; replaying the whole timer queue")
		}
	}
	return 0
}

func (s *Service) neverHadTimers() bool {
	q := s.records.queue()
	return (q == nil || q.Max() == 0) && s.state.topics.Total() == 0
}

// countFar counts and indexes the far messages whose commit log records are deleted. The replay counts the others.
func (s *Service) countFar() {
	begin := s.store.MinCommitLogOffset()
	table := s.names.table.Load()
	named := farNames{env: &s.env, table: table, room: fillThrottle{env: &s.env, table: table}}
	count := func(second int64, item *wheel.Item) error {
		delta := map[wheel.Flags]int64{0: 1, wheel.CancelRef: -1}[item.Flags]
		if delta == 0 || item.LogOffset >= begin {
			return nil
		}
		return s.records.withRecord(item.LogOffset, item.Size, item.Record, func(v *message.View) error {
			s.state.topicOf(v).Pending += delta
			named.note(item, v)
			if firstMs, moved := s.firstDueMs(v); moved && delta > 0 {
				s.state.raise(doubtUnindexed, firstMs) // the files do not tell which of its records is the latest
			}
			return nil
		})
	}
	table.building.Store(true)
	defer table.building.Store(false)
	s.eachFar(count)
	if named.found {
		s.eachFar(named.index)
	}
}

// countDeliveredFar counts the delivered messages that rebuilt far files still hold. The replay skips these messages, but
// loading the files will subtract their entries.
func (s *Service) countDeliveredFar() {
	begin := s.store.MinCommitLogOffset()
	s.eachFar(func(_ int64, item *wheel.Item) error {
		if item.Flags != 0 || item.LogOffset < begin || !s.state.delivered.has(item.LogOffset) {
			return nil
		}
		return s.records.withRecord(item.LogOffset, item.Size, item.Record, func(v *message.View) error {
			s.state.topicOf(v).Pending++
			return nil
		})
	})
}

// eachFar passes all entries to count. Before the replay of a rebuild, there are only far ones.
func (s *Service) eachFar(count func(second int64, item *wheel.Item) error) {
	for _, tl := range s.state.timelines {
		var failed error
		err := tl.each(0, func(second int64, item *wheel.Item) error {
			failed = errors.Join(failed, count(second, item))
			return nil
		})
		if err := errors.Join(failed, err); err != nil {
			s.log.WithError(err).WithField("timeline", tl.name).Error("cannot count all long-delay timers")
		}
	}
}

// findDelivered searches the commit log for the copies made after the checkpoint, and then completes the recovery.
//
// This is what delivers a timer exactly once across a crash. The copy in the real topic is itself the record of the delivery,
// because it names its source. One append thus delivers the message and marks it as delivered, and a crash keeps both or neither.
//
//  1. The checkpoint lists as pending every message of a second that was not finished, and has the log offset from which
//     their copies can be.
//  2. The search collects the sources of all copies from there on. RocketMQ's copies name none, and are matched by a fingerprint.
//  3. A message in that set is skipped when its second is loaded again.
//  4. Until both timelines have passed those seconds, new checkpoints keep the old offset, so a second crash finds the same copies.
//
// RocketMQ saves a read position apart from the deliveries, so a crash between the two repeats them.
func (s *Service) findDelivered(from, reached int64, rebuilt bool) error {
	delivered := &s.state.delivered
	delivered.from, delivered.until = from, reached
	return s.opts.Scan.Add(due.Search{
		Store: s.store, WireClock: s.opts.WireClock, Log: s.log, Subject: "delivered timer messages", Quiet: true,
		From: from, Done: func(copies int) error { return s.finishRecovery(copies, rebuilt) },
		Match: func(v *message.View) bool {
			if !isTimerCopy(v.Properties) {
				return false
			}
			until := max(reached, s.records.lastSecondOf(v))
			source, marked := due.SourceIn(s.store, v)
			if marked {
				delivered.offsets, delivered.until = append(delivered.offsets, source), max(delivered.until, until)
			} else if isRocketMQCopy(v) && !s.enqueuer.deliveredByRocketMQ(v.Properties) {
				s.state.copies.unmarked.add(due.Fingerprint(v), v.CommitLogOffset, until)
			}
			return marked
		},
	})
}

func (s *Service) finishRecovery(copies int, rebuilt bool) error {
	slices.Sort(s.state.delivered.offsets)
	s.state.delivered.offsets = slices.Compact(s.state.delivered.offsets)
	s.names.forgiveDelivered()
	if s.opts.Standby {
		s.standby.begin()
	}
	if rebuilt && copies > 0 {
		s.countDeliveredFar()
	}
	if copies > 0 && s.opts.Differences != nil {
		s.opts.Differences.Use(difference.DelayedCopiesRecognised)
	}
	s.pin.savedFrom(s.pin.needed()) // for the existing checkpoint, until the next one is saved
	s.stats.get()                   // the cache must never be empty
	if err := s.register(); err != nil {
		return errors.Join(err, s.closeFiles())
	}
	return nil
}

// deliveredSet holds the timer records that were delivered after the last checkpoint and before this start.
type deliveredSet struct {
	offsets []int64 // sorted log offsets
	from    int64   // lowest log offset of their copies
	until   int64   // last second that may hold one of them
}

func (d *deliveredSet) has(commitLogOffset int64) bool {
	if len(d.offsets) == 0 {
		return false
	}
	_, found := slices.BinarySearch(d.offsets, commitLogOffset)
	return found
}

// copiesFrom returns the log offset from which the next start must search again, or never.
func (d *deliveredSet) copiesFrom() int64 {
	if len(d.offsets) == 0 {
		return never
	}
	return d.from
}

// expireDelivered drops the set once both low watermarks have passed it. It returns when to check again.
func (s *state) expireDelivered(now int64) (next int64) {
	next = never
	s.expireCopies()
	if s.copies.len() > 0 {
		next = now + 1000
	}
	if len(s.delivered.offsets) == 0 {
		return next
	}
	passed := true
	for _, tl := range s.timelines {
		if tl.wheel.LowWatermark() > s.delivered.until {
			continue
		}
		passed = false
		if at := toMessageTime((s.delivered.until+1)*1000, tl.now(now), now); at > now {
			next = min(next, at)
		}
	}
	if passed {
		s.delivered = deliveredSet{}
		s.version++
	}
	return next
}

// isTimerCopy distinguishes this service's copies from delay level copies, which include retried timer messages.
func isTimerCopy(props []byte) bool {
	if _, ok := message.PropertyGet(props, message.PropertyTimerOutMs); !ok {
		return false
	}
	text, ok := message.PropertyGet(props, message.PropertyDelay)
	if !ok {
		return true
	}
	level, err := strconv.ParseInt(string(text), 10, 64)
	return err == nil && level <= 0
}
