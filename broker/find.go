package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/provenance"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// FoundPending is the result of FindPending.
type FoundPending struct {
	Pending []Pending // in no order
	Unread  int64     // records that could not be read
	Slow    string    // why whole timer files were read, or ""
}

// FindPending returns the pending messages that have text as their UNIQ_KEY or among their KEYS. With broadly, text may
// also be a timer's name, an offset message ID, or an ID that a message has or had. The error wraps store.ErrNotIndexed
// if only EachPending can answer.
func (b *Broker) FindPending(ctx context.Context, text string, broadly bool) (FoundPending, error) {
	s := b.newSearch(ctx)
	// The levels come first, because a change turns a level's message into a timer.
	err := s.levelsWithKey(text)
	if err == nil {
		err = s.addTimers(b.finder.ByKey(ctx, text, broadly))
	}
	if err == nil && broadly {
		err = s.byID(text)
	}
	return s.found, err
}

// pendingSearch is one call of FindPending.
type pendingSearch struct {
	*Broker
	ctx    context.Context
	lister pendingLister
	found  FoundPending
	seen   map[int64]bool // by log offset
}

func (b *Broker) newSearch(ctx context.Context) *pendingSearch {
	return &pendingSearch{Broker: b, ctx: ctx, lister: *b.pendingLister(), seen: make(map[int64]bool)}
}

func (s *pendingSearch) take(p Pending) {
	if !s.seen[p.CommitLogOffset] {
		s.seen[p.CommitLogOffset] = true
		s.found.Pending = append(s.found.Pending, p)
	}
}

func (s *pendingSearch) levelsWithKey(key string) error {
	count := 0
	unread, err := s.store.EachWithKey(message.TopicSchedule, key, func(_ int64, v *message.View) error {
		count++
		if count > timer.MaxFound {
			return timer.ErrCommonKey
		}
		s.addLevel(v)
		return s.ctx.Err()
	})
	s.found.Unread += unread
	return err
}

// addLevel adds the message of a delay level's record if it is pending.
func (s *pendingSearch) addLevel(v *message.View) {
	l, err := s.schedule.Find(int64(v.QueueID)+1, v.QueueOffset)
	if err == nil && l.CommitLogOffset == v.CommitLogOffset && s.schedule.Waits(l) {
		s.take(s.lister.level(l, l.Due+clock.WallOffsetMillis(s.opts.Clock)))
	}
}

func (s *pendingSearch) addTimers(found timer.Found, err error) error {
	offset := clock.WallOffsetMillis(s.opts.Clock)
	for _, t := range found.Timers {
		p := s.lister.timed(t, message.Due{Ms: t.Due, Wall: t.Wall}.OnWall(offset))
		p.read = func() (message.Record, error) { return s.finder.Read(t) }
		s.take(p)
	}
	s.found.Unread += found.Unread
	if found.Slow != "" {
		s.found.Slow = found.Slow
	}
	return err
}

// byID adds the message whose record an ID names, wherever it is now.
func (s *pendingSearch) byID(id string) error {
	v, err := s.viewOf(id)
	if v == nil {
		return err
	}
	switch string(v.Topic) {
	case message.TopicSchedule:
		s.addLevel(v)
	case message.TopicTimer:
	default:
		return nil
	}
	return s.addTimers(s.finder.ByRecord(s.ctx, v))
}

// viewOf is recordOf with the record parsed.
func (s *pendingSearch) viewOf(id string) (*message.View, error) {
	record, err := s.recordOf(id)
	if record == nil {
		return nil, err
	}
	v, err := message.Parse(record)
	if err != nil {
		return nil, fmt.Errorf("broker: the record of %s: %w", id, err)
	}
	return &v, nil
}

// recordOf returns a record of the message that any kind of ID names, or nil.
func (s *pendingSearch) recordOf(id string) ([]byte, error) {
	if t, ok := timer.ParseID(id); ok {
		return s.finder.RecordOf(t)
	}
	if offset, ok := s.pending.LevelRecord(id); ok {
		return s.copyRecord(offset), nil
	}
	_, offset, err := message.ParseOffsetID(id)
	if err != nil || offset < 0 {
		return nil, nil
	}
	record := s.copyRecord(offset)
	if record == nil && offset < s.store.MinCommitLogOffset() {
		outlived, err := s.finder.OutlivedAt(s.ctx, offset)
		if len(outlived) == 0 {
			return nil, err
		}
		record = outlived[0]
	}
	// Another broker group has other records at the same offsets.
	if v, err := message.Parse(record); err != nil || !strings.EqualFold(string(message.AppendOffsetID(nil, v.StoreHost, offset)), id) {
		return nil, nil
	}
	return record, nil
}

// copyRecord returns the record at a log offset, or nil if none begins there.
func (b *Broker) copyRecord(commitLogOffset int64) (record []byte) {
	slice, err := b.store.Record(commitLogOffset, 0)
	if err != nil {
		return nil
	}
	defer slice.Release()
	defer store.CatchFault(&err)
	return slices.Clone(slice.Bytes)
}

// whyOrphaned returns why the pending message of a topic with an offset message ID will be parked, or "".
func (b *Broker) whyOrphaned(topic, id string) (reason string, err error) {
	if !b.topics.DeletedSince([]byte(topic), -1) {
		return "", nil
	}
	s := b.newSearch(context.Background())
	if err := s.byID(id); err != nil || len(s.found.Pending) == 0 {
		return "", err
	}
	p := &s.found.Pending[0]
	rec, err := p.Read()
	if err != nil {
		return "", err
	}
	if origin, _ := message.PropertyGet(rec.Properties, message.PropertyRetryTopic); rec.Topic != topic && string(origin) != topic {
		return "", nil // the user's permission covers only topic
	}
	return p.WhyOrphaned(&rec), nil
}

// waits reports whether the delayed record of a topic with an offset message ID is pending. known is false if the broker
// cannot tell, or if a later record has taken the place of this record.
func (b *Broker) waits(topic, id string) (waits, known bool, err error) {
	s := b.newSearch(context.Background())
	v, err := s.recordIn(topic, id)
	if v == nil || !b.finder.Covers(v.CommitLogOffset) {
		return false, false, err
	}
	if err := s.byID(id); err != nil || len(s.seen) > 0 || s.found.Unread > 0 {
		waits = s.seen[v.CommitLogOffset]
		return waits, waits, err
	}
	// The caller searches for a delivered copy next, and would miss a copy that is not confirmed.
	ctx, cancel := context.WithTimeout(s.ctx, time.Second)
	defer cancel()
	return false, b.store.AwaitPublished(ctx, b.store.LogEnd()) == nil, nil
}

// recordIn is viewOf for a user whose permission covers only one topic.
func (s *pendingSearch) recordIn(topic, id string) (*message.View, error) {
	v, err := s.viewOf(id)
	if v == nil || string(provenance.Origin(v)) != topic {
		return nil, err
	}
	return v, nil
}

// ending returns the record that has cancelled or replaced the delayed record of a topic with an offset message ID, or nil.
func (b *Broker) ending(topic, id string) ([]byte, error) {
	v, err := b.newSearch(context.Background()).recordIn(topic, id)
	if v == nil {
		return nil, err
	}
	offset, found, err := b.finder.Ending(v)
	if !found {
		return nil, err
	}
	return b.copyRecord(offset), nil
}

// outlivedWithKey returns the timers' records for a query that retention has deleted from the commit log.
func (b *Broker) outlivedWithKey(q store.KeyQuery) [][]byte {
	if q.Topic != message.TopicTimer || q.Tags {
		return nil
	}
	records, err := b.finder.OutlivedWithKey(context.Background(), q.Key, q.MaxNum, q.MaxBytes)
	b.logOutlived(err)
	if key, ok := strings.CutPrefix(q.Key, message.TimerKeyPrefix); ok { // an earlier version may not have indexed them either
		pending, err := b.timer.FindNamed("", key)
		b.logOutlived(err)
		for _, t := range pending[:min(len(pending), q.MaxNum)] {
			record, err := b.finder.RecordOf(t.ID)
			b.logOutlived(err)
			q.MaxBytes -= len(record)
			if q.MaxBytes >= 0 {
				records = append(records, record)
			}
		}
	}
	return slices.DeleteFunc(records, func(record []byte) bool {
		v, err := message.Parse(record)
		return err != nil || !q.Selects(&v)
	})
}

// outlivedRecords reads the pending timers that are older than the commit log.
type outlivedRecords struct{ *Broker }

// RecordAt returns the timer's record that the commit log had at an offset, or nil.
func (b outlivedRecords) RecordAt(commitLogOffset int64) []byte {
	records, err := b.finder.OutlivedAt(context.Background(), commitLogOffset)
	b.logOutlived(err)
	for _, record := range records {
		if v, err := message.Parse(record); err == nil && v.CommitLogOffset == commitLogOffset {
			return record
		}
	}
	return nil
}

// logOutlived logs a failure that RocketMQ's queries have no way to report beside their records.
func (b *Broker) logOutlived(err error) {
	if err != nil && !errors.Is(err, timer.ErrBusy) {
		b.opts.Log.WithError(err).Warn("a query leaves out the timers that are older than the commit log")
	}
}
