package admin

import (
	"context"

	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
)

// planLite adds a lite group's reset on one broker to a plan. q has the sums of the offsets in all lite topics that
// the group follows. The broker moves the group in these lite topics, and in any other where the move skips a message.
func (c *Client) planLite(ctx context.Context, b Broker, group string, q QueueLag, ms int64, plan *ResetPlan) error {
	reset := QueueReset{QueueLag: q}
	request := &remoting.ListLiteTopicsRequest{Topic: q.Topic, Group: group, Limit: MaxLiteRows}
	for {
		var page remoting.LiteTopicList
		if err := c.read(ctx, b.Addr, remoting.ListLiteTopics, request, &page); err != nil {
			return err
		}
		for _, row := range page.Rows {
			target, err := c.liteOffsetAt(ctx, b, q.Topic, &row, ms)
			if err != nil {
				return err
			}
			from := row.MaxOffset - row.LagCount
			if follows := row.ConsumerOffset != offset.None || row.LagCount > 0; !follows {
				from = row.MinOffset
				if target <= from {
					continue
				}
				reset.Committed += from
			}
			reset.Target += target
			plan.count(from, target)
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

// placesInLite returns where a lite group is in a lite topic on each broker that has it. A group that does not follow
// the lite topic stands at the first message.
func (c *Client) placesInLite(ctx context.Context, group, parent, lite string) (GroupLag, error) {
	g := GroupLag{Group: group}
	err := c.askLiteGroup(ctx, group, func(b Broker) error {
		q, follows, err := c.LiteProgress(ctx, b, group, lite)
		if follows {
			g.Queues = append(g.Queues, q)
		}
		if err != nil || follows {
			return err
		}
		bound, err := c.LiteParentOn(ctx, b, group)
		if err != nil || bound != parent {
			return err
		}
		part, _, err := c.LiteTopicOn(ctx, b, parent, lite)
		if part.Max > 0 {
			g.Queues = append(g.Queues, QueueLag{
				Topic: lightname.OfLite(parent, lite), Broker: b.Name, Committed: part.Min, End: part.Max, Lag: part.Max - part.Min,
			})
		}
		return err
	})
	return g, err
}
