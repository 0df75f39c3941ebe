package bulk

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// eachParked visits the parked messages that a change selects.
func (s *Service) eachParked(ctx context.Context, c *Change, visit func(*candidate) error) error {
	return s.opts.Parked.Each(0, func(p park.Parked, v *message.View) error {
		topic := []byte(p.Topic)
		if v.CommitLogOffset >= c.Before || !c.Matches(topic, v.StoreTimestamp, v.Properties) ||
			(len(c.IDs) > 0 && !slices.Contains(c.IDs, strconv.FormatInt(p.QueueOffset, 10))) {
			return ctx.Err()
		}
		return visit(&candidate{
			topic: topic, timeMs: v.StoreTimestamp, tag: tag{source: p.QueueOffset},
			apply: func(tag []byte) error { return s.redrive(p.QueueOffset, tag) },
		})
	})
}

func (s *Service) redrive(offset int64, tag []byte) error {
	switch err := s.opts.Parked.Move(offset, tag); {
	case errors.Is(err, park.ErrNotParked):
		return errGone
	case err == nil || errors.As(err, new(*remoting.Error)): // the store's refusal, which may pass
		return err
	default:
		return refusal{err}
	}
}
