package admin

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/message"
)

// HalfEnded reports whether a transaction has ended, by searching the later op records for its half message.
func (c *Client) HalfEnded(ctx context.Context, b Broker, half *Message) (bool, error) {
	queues, err := c.queuesOf(ctx, b, message.TopicTransOpHalf)
	if err != nil {
		return false, err
	}
	offset := strconv.FormatInt(half.QueueOffset, 10)
	for _, q := range queues {
		from, err := c.offsetAt(ctx, b, message.TopicTransOpHalf, q.ID, half.StoreMs)
		if err != nil {
			return false, err
		}
		e := end{b, q, q.Max}
		err = c.walkQueue(ctx, &Tail{Topic: message.TopicTransOpHalf}, &e, from, func(ops []Message, _ int64) error {
			if slices.ContainsFunc(ops, func(op Message) bool { return slices.Contains(strings.Split(string(op.Body), ","), offset) }) {
				return errFound
			}
			return nil
		})
		if errors.Is(err, errFound) {
			return true, nil
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}
