package admin

import (
	"context"

	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/internal/lightname"
	"github.com/wheelmq/wheelmq/remoting"
)

// planLite adds a lite group's reset on one broker to a plan. q has the sums of the offsets in all lite topics that
// the group follows, and the broker moves it in each of them.
func (c *Client) planLite(ctx context.Context, b Broker, group string, q QueueLag, ms int64, plan *ResetPlan) error {
	reset := QueueReset{QueueLag: q}
	request := &remoting.ListLiteTopicsRequest{Topic: q.Topic, Group: group, Limit: MaxLiteRows}
	for {
		var page remoting.LiteTopicList
		if err := c.read(ctx, b.Addr, remoting.ListLiteTopics, request, &page); err != nil {
			return err
		}
		for _, row := range page.Rows {
			if row.ConsumerOffset == offset.None && row.LagCount == 0 {
				continue
			}
			target, err := c.liteOffsetAt(ctx, b, q.Topic, &row, ms)
			if err != nil {
				return err
			}
			reset.Target += target
			plan.count(row.MaxOffset-row.LagCount, target)
		}
		if page.Next == "" {
			plan.Queues = append(plan.Queues, reset)
			return nil
		}
		request.After = page.Next
	}
}

// liteOffsetAt asks the broker only if the row does not tell.
func (c *Client) liteOffsetAt(ctx context.Context, b Broker, parent string, row *remoting.LiteTopicRow, ms int64) (int64, error) {
	switch {
	case ms == 0:
		return row.MinOffset, nil
	case ms == ToEnd || row.LastUpdateTimestamp < ms:
		return row.MaxOffset, nil
	}
	return c.offsetAt(ctx, b, lightname.OfLite(parent, row.LiteTopic), 0, ms)
}
