package bulk

import (
	"context"
	"errors"
	"strconv"

	"github.com/wheelmq/wheelmq/broker/delayed"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/spread"
	"github.com/wheelmq/wheelmq/message"
)

// eachPending visits the pending messages that a job selects. An undo selects those that its original job moved.
func (s *Service) eachPending(ctx context.Context, j *job, visit func(*candidate) error) (unread int64, err error) {
	c := &j.Change
	var current *delayed.Message
	next := candidate{apply: func(tag []byte) error { return s.replace(c, current, tag) }}
	r := delayed.Range{FromMs: c.FromMs, ToMs: c.end(), Since: j.Next, Before: c.Before, IDs: c.IDs}
	return s.opts.Pending.Sweep(ctx, r, func(m *delayed.Message) error {
		if !c.selects(m.View, m.WallMs) || (c.Action == Undo && tagOf(m.View).job != j.Undoes) {
			return nil
		}
		current = m
		next.topic = delayed.Topic(m.View)
		next.timeMs = m.WallMs
		if c.SpreadMs != 0 {
			due, _ := s.newDue(c, m) // Preview and replace report a time that is too far ahead
			next.newMs = due.OnWall(clock.WallOffsetMillis(s.opts.Clock))
		}
		next.tag = tag{source: m.Due.Ms, wall: m.Due.Wall}
		return visit(&next)
	})
}

func (s *Service) replace(c *Change, m *delayed.Message, tag []byte) error {
	r := timer.Replacement{Job: tag}
	if c.Action != Cancel {
		due, err := s.newDue(c, m)
		if err != nil {
			return refusal{err}
		}
		r.Due = &due
	}
	return goneIfChanged(m.Replace(r))
}

func goneIfChanged(err error) error {
	if delayed.Gone(err) {
		return errGone
	}
	return err
}

// newDue returns the due time that a change gives a message. A past time becomes now, so that it is not reported late.
func (s *Service) newDue(c *Change, m *delayed.Message) (due message.Due, err error) {
	switch {
	case c.Action == Undo:
		former := tagOf(m.View)
		due = message.Due{Ms: former.source, Wall: former.wall}
	case c.ShiftMs != 0:
		due = message.Due{Ms: m.Due.Ms + c.ShiftMs, Wall: m.Due.Wall}
	case c.AtMs != 0:
		due, err = s.opts.Pending.Timers.DueAt(c.AtMs)
	case c.SpreadMs != 0:
		due = m.Due
	}
	now := clock.Ceil(s.opts.Clock)
	if due.Wall {
		now = clock.WallMillis(s.opts.Clock)
	}
	due.Ms = max(due.Ms, now)
	if c.SpreadMs != 0 {
		due.Ms += spreadOffset(m.View, c.SpreadMs)
	}
	return due, err
}

// spreadOffset hashes the key of a named timer, the ID and content of another message, or else the place of its record.
func spreadOffset(v *message.View, spanMs int64) int64 {
	if name := message.TimerName(v.Properties); name != nil {
		return spread.Offset(name, spanMs)
	}
	if id, ok := message.PropertyGet(v.Properties, message.PropertyUniqKey); ok {
		return spread.OffsetWith(id, spread.Content(v.Body, v.Properties), spanMs)
	}
	return spread.Offset(strconv.FormatInt(v.CommitLogOffset, 10), spanMs)
}

var errComplete = errors.New("bulk: all messages are restored")

// eachCancelled visits the cancel records that an undo has not restored yet.
func (s *Service) eachCancelled(ctx context.Context, j *job, visit func(*candidate) error) (unread int64, err error) {
	q := s.opts.Store.Queue([]byte(message.TopicTimer), 0)
	later := s.overruledFor(j)
	unread, err = s.opts.Store.Walk(q, j.Next, j.Change.Before, func(v *message.View) error {
		if j.Changed == j.Total {
			return errComplete
		}
		if tagOf(v).job != j.Undoes {
			return ctx.Err()
		}
		if err := later.catchUp(ctx); err != nil {
			return err
		}
		if err := later.askOthers(ctx, v); err != nil {
			return err
		}
		return visit(&candidate{tag: tag{source: v.CommitLogOffset}, apply: func(tag []byte) error {
			// The job's rate may have made this wait.
			if err := later.catchUp(ctx); err != nil {
				return err
			}
			if later.has(v) {
				return errGone
			}
			err := s.opts.Pending.Timers.Restore(v, tag)
			if err == nil {
				j.Next = v.CommitLogOffset + 1
				later.sendHome(v)
			}
			return goneIfChanged(err)
		}})
	})
	if errors.Is(err, errComplete) {
		err = nil
	}
	return unread, err
}
