package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
)

// maxLiteBatch is how far beyond a group's offset the messages in flight of a lite topic may lie.
const maxLiteBatch = 32

// LiteLag is how far a lite group is behind in one lite topic on one broker.
type LiteLag struct {
	Name     string `json:"liteTopic"`
	Broker   string `json:"broker"`
	Lag      int64  `json:"lag"`
	OldestMs int64  `json:"oldestMs"` // store time of the oldest unconsumed message
}

// LiteLags is how far a lite group is behind.
type LiteLags struct {
	Parent   string    `json:"topic"`
	Lag      int64     `json:"lag"`      // in all lite topics that it follows
	Furthest []LiteLag `json:"furthest"` // the greatest lag first
}

// askLiteGroup calls ask for each broker. It wraps ErrNotLite if the group is a lite group on none.
func (c *Client) askLiteGroup(ctx context.Context, group string, ask func(Broker) error) error {
	brokers, err := c.anyBroker(ctx)
	if err != nil {
		return err
	}
	return askLite(brokers, ask, fmt.Errorf("admin: group %q reads no lite topics: it is %w", group, ErrNotLite))
}

// LiteLags returns the top lite topics in which a group is furthest behind (GET_LITE_GROUP_INFO, 200078). top is from 1
// to MaxLiteRows. It wraps ErrNotLite for another group.
func (c *Client) LiteLags(ctx context.Context, group string, top int) (LiteLags, error) {
	lags := LiteLags{Furthest: []LiteLag{}}
	request := &remoting.LiteGroupInfoRequest{Group: group, TopK: int32(top)}
	err := c.askLiteGroup(ctx, group, func(b Broker) error {
		var got remoting.LiteGroupInfo
		if err := c.read(ctx, b.Addr, remoting.GetLiteGroupInfo, request, &got); err != nil {
			return err
		}
		lags.Parent = got.ParentTopic
		lags.Lag += got.TotalLagCount
		for _, row := range got.LagCountTopK {
			lags.Furthest = append(lags.Furthest, LiteLag{row.LiteTopic, b.Name, row.LagCount, row.EarliestUnconsumedTimestamp})
		}
		return nil
	})
	slices.SortStableFunc(lags.Furthest, func(a, b LiteLag) int { return cmp.Or(cmp.Compare(b.Lag, a.Lag), cmp.Compare(a.Name, b.Name)) })
	lags.Furthest = lags.Furthest[:min(top, len(lags.Furthest))]
	return lags, err
}

// LagIn is Lag for one lite topic. Its queues have the name of the light queue as their topic. It wraps ErrNotLite for
// another group, and ErrNotFound if the group does not follow the lite topic or that has no messages.
func (c *Client) LagIn(ctx context.Context, group, lite string) (GroupLag, error) {
	g := GroupLag{Group: group, Queues: []QueueLag{}}
	err := c.askLiteGroup(ctx, group, func(b Broker) error {
		q, follows, err := c.LiteProgress(ctx, b, group, lite)
		if err != nil || !follows {
			return err
		}
		if q.InFlight, err = c.countInFlight(ctx, b, group, &q); err != nil {
			return err
		}
		g.Lag += q.Lag
		g.InFlight += q.InFlight
		g.Queues = append(g.Queues, q)
		return nil
	})
	if err == nil && len(g.Queues) == 0 {
		err = fmt.Errorf("admin: lite topic %q of group %q: %w: it has no messages, or no member has subscribed to it", lite, group, ErrNotFound)
	}
	return g, err
}

// LiteProgress returns a lite group's offsets in a lite topic on one broker, without InFlight. follows is false if the
// lite topic has no messages, or if the group has neither an offset nor a subscriber there.
func (c *Client) LiteProgress(ctx context.Context, b Broker, group, lite string) (q QueueLag, follows bool, err error) {
	var got remoting.LiteGroupInfo
	err = c.read(ctx, b.Addr, remoting.GetLiteGroupInfo, &remoting.LiteGroupInfoRequest{Group: group, LiteTopic: lite}, &got)
	at := got.LiteTopicOffsetWrapper
	if err != nil || at == nil {
		return q, false, err
	}
	return QueueLag{
		Topic: lightname.OfLite(got.ParentTopic, lite), Broker: b.Name, Committed: at.ConsumerOffset, End: at.BrokerOffset,
		Lag: got.TotalLagCount, ConsumedMs: at.LastTimestamp,
	}, true, nil
}

// countInFlight returns 0 for RocketMQ, and for a user who may not ask.
func (c *Client) countInFlight(ctx context.Context, b Broker, group string, q *QueueLag) (n int64, _ error) {
	got, err := c.units(ctx, b, &remoting.QueryConsumeQueueRequest{
		Topic: q.Topic, Index: q.Committed, Count: maxLiteBatch, ConsumerGroup: group,
	})
	for _, unit := range got.QueueData {
		if unit.Pop != nil {
			n++
		}
	}
	return n, unless(err, remoting.NoPermission, remoting.SystemError)
}
