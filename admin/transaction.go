package admin

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/message"
)

// HalfEnded reports whether a transaction has ended.
func (c *Client) HalfEnded(ctx context.Context, b Broker, half *Message) (bool, error) {
	endedMs, _, err := c.HalfOutcome(ctx, b, half)
	return endedMs != 0, err
}

// HalfOutcome searches the later op records for a half message. It returns when the broker noted the end of the transaction,
// or 0, and how often a producer was asked.
func (c *Client) HalfOutcome(ctx context.Context, b Broker, half *Message) (endedMs int64, checks int, err error) {
	before, _ := strconv.Atoi(half.Properties[message.PropertyCheckTimes]) // absent means 0
	queues, err := c.queuesOf(ctx, b, message.TopicTransOpHalf)
	if err != nil {
		return 0, 0, err
	}
	offset := strconv.FormatInt(half.QueueOffset, 10)
	for _, q := range queues {
		from, err := c.offsetAt(ctx, b, message.TopicTransOpHalf, q.ID, half.StoreMs)
		if err != nil {
			return 0, 0, err
		}
		e := end{b, q, q.Max}
		err = c.walkQueue(ctx, &Tail{Topic: message.TopicTransOpHalf}, &e, from, func(ops []Message, _ int64) error {
			for _, op := range ops {
				if _, rest, ok := strings.Cut(","+op.Properties[message.PropertyChecks], ","+offset+":"); ok {
					count, _, _ := strings.Cut(rest, ",")
					checks, _ = strconv.Atoi(count) // the broker has written a number
				}
				if slices.Contains(strings.Split(string(op.Body), ","), offset) {
					endedMs = op.StoreMs
					return errFound
				}
			}
			return nil
		})
		if errors.Is(err, errFound) {
			break
		}
		if err != nil {
			return 0, 0, err
		}
	}
	return endedMs, before + checks, nil
}
