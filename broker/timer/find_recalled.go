package timer

import (
	"context"
	"errors"
	"fmt"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/firstdue"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// RecallsMayMiss reports whether a recall needs Recall after its cancel is stored. It does not wait.
func (f *Finder) RecallsMayMiss() bool {
	return f.service.doubts(doubtUnindexed) || f.service.doubts(doubtDelivered)
}

// CancelsMayMiss reports whether a send with TIMER_DEL_UNIQKEY needs CancelRescheduled. It does not wait.
func (f *Finder) CancelsMayMiss() bool { return f.service.doubts(doubtUnindexed) }

// Recall completes a recall whose cancel is stored. It removes a rescheduled message that the cancel has not found, and returns
// ErrTooLate if the message was moved to an earlier time and delivered. After any other error, the outcome is unknown.
func (f *Finder) Recall(ctx context.Context, h *message.RecallHandle) error {
	if err := f.CancelRescheduled(ctx, h.Topic, h.UniqKey); err != nil {
		return err
	}
	if !f.service.doubts(doubtDelivered) || !f.service.opts.Enabled {
		return nil
	}
	return f.deliveredEarly(ctx, h)
}

// CancelRescheduled removes a rescheduled message that a cancel by key may not find. It cancels by ID, which a replica
// understands without an index of its own. After an error, the outcome is unknown.
func (f *Finder) CancelRescheduled(ctx context.Context, topic, uniqKey string) error {
	if !f.CancelsMayMiss() {
		return nil
	}
	for range busyTries {
		if err := f.service.awaitChanges(ctx); err != nil {
			return err
		}
		l := f.newLookup(ctx, func(v *message.View, _ int64) bool {
			_, moved := f.service.firstDueMs(v)
			return moved && isRecordOf(v, topic, uniqKey)
		})
		if err := l.ask(uniqKey); err != nil {
			return err
		}
		found, err := l.find()
		switch {
		case err != nil:
			return err
		case len(found.Timers) == 0 && found.Unread > 0:
			return errors.New("timer: a timer record is unreadable")
		case len(found.Timers) == 0:
			return nil
		}
		// The message may have moved again since the search, so the next search decides.
		if err := f.service.Cancel(ctx, found.Timers[0].ID()); err != nil && !errors.Is(err, ErrNotPending) {
			return err
		}
	}
	return errChanging
}

func isRecordOf(v *message.View, topic, uniqKey string) bool {
	return string(message.PropertyValue(v.Properties, message.PropertyUniqKey)) == uniqKey &&
		string(message.PropertyValue(v.Properties, message.PropertyRealTopic)) == topic
}

// awaitChanges returns when searches see all records that are stored, and those have taken effect.
func (s *Service) awaitChanges(ctx context.Context) error {
	if err := s.store.AwaitPublished(ctx, s.store.LogEnd()); err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	return s.catchUp()
}

// deliveredEarly returns ErrTooLate if a copy of the message follows a record that has rescheduled it. Most recalls concern other
// messages, and cost one search of the index.
func (f *Finder) deliveredEarly(ctx context.Context, h *message.RecallHandle) error {
	s, movedAt := f.service, noOffset
	_, err := s.store.EachWithKey(message.TopicTimer, h.UniqKey, func(offset int64, v *message.View) error {
		// The time tells the message from an earlier send with its ID.
		if ms, ok := firstdue.Of(v.Properties); ok && isRecordOf(v, h.Topic, h.UniqKey) && s.isTimeOf(h, ms) {
			movedAt = offset
		}
		return ctx.Err()
	})
	if errors.Is(err, store.ErrIndexDisabled) {
		return nil // one early delivery must not fail all other recalls for days
	}
	if err != nil || movedAt == noOffset {
		return err
	}
	// The first call applies the cancel, and the second publishes the copies that were made before.
	for range 2 {
		if err := s.awaitChanges(ctx); err != nil {
			return err
		}
	}
	_, err = s.store.EachWithKey(h.Topic, h.UniqKey, func(offset int64, v *message.View) error {
		if offset > movedAt && message.PropertyText(v.Properties, message.PropertyUniqKey) == h.UniqKey {
			return ErrTooLate
		}
		return nil
	})
	return err
}

// isTimeOf reports whether a handle names a time on the wall clock. The handle's own time may be on either clock.
func (s *Service) isTimeOf(h *message.RecallHandle, wallMs int64) bool {
	near := func(ms int64) bool { return max(ms-h.DeliverMs, h.DeliverMs-ms) <= s.opts.PrecisionMs }
	return near(wallMs) || near(wallMs-clock.WallOffsetMillis(s.clock))
}
