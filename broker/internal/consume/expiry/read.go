package expiry

import (
	"fmt"
	"strconv"

	"github.com/sirupsen/logrus"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/internal/consume/copies"
	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/model/ttl"
	"github.com/wheelmq/wheelmq/message"
)

// DeciderFor is the decide.Source of expiry. Tools get expired messages too.
func (s *Service) DeciderFor(group, stored string, _ decide.How) decide.Decider {
	if !s.MayExpire(stored) || group == subscription.ToolsGroup {
		return nil
	}
	return s
}

// Decide leaves an expired record out. If the group wants a dead letter, and none can be stored now, the read stops.
func (s *Service) Decide(r *decide.Record) decide.Decision {
	end := s.End(&r.View)
	if end == ttl.Never || end > s.now() {
		return decide.Take
	}
	s.opts.Differences.Use(difference.MessagesExpire)
	keeps := s.opts.Groups.KeepsExpired(r.Group)
	if s.standby.Load() {
		if keeps {
			return decide.Stop
		}
		return decide.LeaveOut
	}
	err := s.ledger.once(r, func() error {
		if !keeps {
			return nil
		}
		return s.noteRefusal(r, s.putDeadLetter(r, end))
	})
	if err != nil {
		return decide.Stop
	}
	return decide.LeaveOut
}

// putDeadLetter appends the dead letter before the group's offset can pass the message.
func (s *Service) putDeadLetter(r *decide.Record, end int64) error {
	letters := message.PrefixDLQ + r.Group
	// Nothing waits for topics.json, because a start adds the topic if that write is lost.
	if config, _ := s.opts.Topics.CreateRetryAsync(letters, 1, topic.PermRead|topic.PermWrite); config == nil {
		return fmt.Errorf("expiry: topic %s is being deleted", letters)
	}
	origin := ttl.Origin(r.Topic, r.Properties)
	rec := copies.DeadLetter(&r.View, letters, r.Stored, ttl.PropertyExpired, strconv.FormatInt(end, 10))
	rec.StoreHost = s.opts.StoreHost
	defer s.unflushed.Store(true)
	res, _, err := s.opts.Appender.Put(&rec, appender.FromBroker, nil)
	if due.Permanent(err) {
		return s.opts.Park.Park(&rec, "expiry", err.Error())
	} else if err != nil {
		return err
	}
	s.opts.Stats.GroupCounters([]byte(r.Group), origin).DeadLetter()
	s.opts.Stats.TopicCounters([]byte(rec.Topic)).Copied(int64(res.Size))
	return nil
}

// noteRefusal records the outcome of storing a dead letter for the health check, and returns err.
func (s *Service) noteRefusal(r *decide.Record, err error) error {
	if s.refusal.Note(err) {
		s.opts.Log.WithError(err).WithFields(logrus.Fields{"group": r.Group, "topic": r.Stored, "queueId": r.Queue, "offset": r.Offset}).
			Error("cannot store an expired message as a dead letter; the group is blocked at that message")
	}
	return err
}

// Health reports a dead letter that a group waits for.
func (s *Service) Health() health.Result {
	if err := s.refusal.Err(); err != nil {
		return health.Result{State: health.Degraded,
			Reason: fmt.Sprintf("a consumer group is blocked at an expired message whose dead letter cannot be stored: %v", err)}
	}
	return health.Result{State: health.Up}
}

// Flush makes the dead letters durable. Call Flush before saving consumer offsets, which may have passed the expired
// messages. It accepts a nil Service.
func (s *Service) Flush() error {
	if s == nil || !s.unflushed.Swap(false) {
		return nil
	}
	if err := s.opts.Store.Flush(); err != nil {
		s.unflushed.Store(true)
		return fmt.Errorf("expiry: flush dead letters: %w", err)
	}
	return nil
}
