package transfer

import (
	"context"
	"errors"

	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/message"
)

// A Queue holds parked messages or dead letters.
type Queue struct {
	Name string
	// Each visits the unhandled messages from a log offset on, in log order.
	Each func(from int64, visit func(v *message.View) error) error
	// Handled marks the messages with these log offsets, durably.
	Handled func(offsets []int64) error
}

var errFull = errors.New("transfer: the batch is full")

// SendQueue moves the messages of a queue to the group that choose returns, or that an earlier call has chosen. The
// target stays the same because a crash may lose the marks of Handled, and only that target can drop the repeats.
func (s *Service) SendQueue(ctx context.Context, q Queue, choose func() (string, error)) error {
	for from, full := int64(0), true; full; {
		var records []byte
		var offsets []int64
		err := q.Each(from, func(v *message.View) (err error) {
			if len(records) >= batchBytes {
				return errFull
			}
			offsets = append(offsets, v.CommitLogOffset)
			records, err = s.appendRecord(records, v.CommitLogOffset, v.Size)
			return err
		})
		if full = errors.Is(err, errFull); (err != nil && !full) || len(offsets) == 0 {
			return err
		}
		group, err := s.targetOf(ctx, q.Name, choose)
		if err != nil {
			return err
		}
		if err := s.call(ctx, group, s.newBatch(q.Name, group), records); err != nil {
			return err
		}
		if err := q.Handled(offsets); err != nil {
			return err
		}
		s.sent.Add(int64(len(offsets)))
		from = offsets[len(offsets)-1] + 1
	}
	return nil
}

// targetOf returns the group of a queue, once that choice and the queue's records are durable.
func (s *Service) targetOf(ctx context.Context, queue string, choose func() (string, error)) (group string, err error) {
	err = s.withOutbox(ctx, func(o *outbox) error {
		if group = o.state.Targets[queue]; group != "" && !s.opts.Members.Gone(group) {
			return nil
		}
		if group, err = choose(); err != nil {
			return err
		}
		if err := s.opts.State.Patch(logstate.Outbox, logstate.Rows{"targets": logstate.Rows{queue: group}}); err != nil {
			return err
		}
		o.state.Targets[queue] = group
		return nil
	})
	if err != nil {
		return "", err
	}
	return group, s.opts.State.Sync(ctx)
}
