package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	"github.com/wheelmq/wheelmq/remoting"
)

// inLite returns a delivered message as its lite topic has it, or nil if it is in none.
func inLite(m *admin.Message) *admin.Message {
	return inLightQueue(m, lightname.OfLite(m.Topic, m.LiteTopic))
}

// inLightQueue returns a delivered message as a light queue has it, or nil if it is not in that queue.
func inLightQueue(m *admin.Message, name string) *admin.Message {
	offset, entered := m.LightOffset(name)
	if !entered {
		return nil
	}
	light := *m
	light.Topic = name
	light.QueueID, light.QueueOffset = 0, offset
	return &light
}

// asReadBy returns the delivered message in the light queue from which a group consumes it, or else in its topic. A light queue
// has its own offsets, so those of the topic say nothing about such a group.
func (x *explainer) asReadBy(ctx context.Context, own *view, details *admin.Group) (*admin.Message, error) {
	v := x.h.visible
	// If the group's retry was parked, its offset has passed a message that it did not consume. The topic then shows the cause.
	retryParked := own.failed && !own.resent && x.h.parked != nil
	if subscriptionTo(details.Subscriptions, v.Topic) != nil || retryParked {
		return v, nil
	}
	// The resent copy of a lane's hand-over enters no light queue. Readers of the original's queues stay with their retries.
	var retry *admin.Message
	if v.Properties[lightname.PropertyNames] == "" {
		retry = own.earlier
	}
	dispatched := cmp.Or(retry, v)
	for name := range strings.SplitSeq(dispatched.Properties[lightname.PropertyNames], ",") {
		m := inLightQueue(dispatched, name)
		if m == nil {
			continue
		}
		if subscriptionTo(details.Subscriptions, name) != nil {
			return cmp.Or(retry, m), nil
		}
		// The subscriptions of an offline group may be unknown, but its offsets are stored.
		if passed, err := x.c.Passed(ctx, x.brokers[m.Broker], own.group, m); passed || err != nil {
			return cmp.Or(retry, m), err
		}
	}
	return v, nil
}

// liteGroups returns the groups that are bound to the parent of the message's lite topic.
func (x *explainer) liteGroups(ctx context.Context) ([]string, error) {
	if x.h.visible.LiteTopic == "" {
		return nil, nil
	}
	parent, err := x.c.Parent(ctx, x.h.topic)
	if errors.Is(err, admin.ErrNotLite) || errors.Is(err, admin.ErrNotFound) {
		return nil, nil
	}
	return parent.Groups, err
}

// liteState returns the state of the message in a lite group of its topic, which does not read the topic's queues.
func (x *explainer) liteState(ctx context.Context, details *admin.Group) (Group, error) {
	g := Group{Group: details.Name}
	m := x.h.lite
	if m == nil {
		g.State, g.Says = Filtered, "reads only lite topics, and the message has no lite topic"
		return g, nil
	}
	broker := x.brokers[m.Broker]
	part, subscribers, err := x.c.LiteTopicOn(ctx, broker, x.h.topic, m.LiteTopic)
	if err != nil {
		return g, err
	}
	f, inFlight := admin.Flight{Replaced: true}, false
	if part.Max > m.QueueOffset {
		if f, inFlight, _, err = x.c.Flight(ctx, broker, g.Group, m); err != nil {
			return g, err
		}
	}
	row, follows, err := x.c.LiteProgress(ctx, broker, g.Group, m.LiteTopic)
	if err != nil {
		return g, err
	}
	switch {
	case f.Replaced:
		g.State, g.Says = Expired, "may have consumed it, but can no longer receive it: its lite topic has expired or was deleted, "+
			"along with the consumer group's offset"
	case follows && !inFlight && isOver(f.Expiry, f.Acked || row.Committed > m.QueueOffset):
		return overFor(g, f.Expiry), nil
	case follows && row.Committed > m.QueueOffset:
		g, err = x.consumed(ctx, g, m)
		return x.withExpiry(g, f.Expiry), err
	case f.Acked:
		g.State, g.Says = Consumed, "has acknowledged it, but not yet an earlier message of its lite topic"
	case inFlight:
		return x.inFlight(g, f), nil
	case !follows:
		g.State, g.Says = Unsubscribed, "has no subscriber for its lite topic, and has never consumed from it"
	default:
		subscribed := slices.ContainsFunc(subscribers, func(s remoting.LiteSubscriber) bool { return s.Group == g.Group })
		g.State, g.Says = Stored, liteBacklog(details, countBefore(&row, m), subscribed)
		if f.Deliveries > 0 {
			g.State, g.Says = Retried, fmt.Sprintf("received it %s without acknowledging it, and %s", times(f.Deliveries), g.Says)
		}
	}
	return x.withExpiry(g, f.Expiry), nil
}

// liteBacklog describes how far a lite group is from a message.
func liteBacklog(g *admin.Group, before int64, subscribed bool) string {
	says := fmt.Sprintf("has a backlog of %s ahead of it in its lite topic", plural.Count(before, "message"))
	if before == 0 {
		says = "will consume it next in its lite topic"
	}
	switch {
	case !g.Consuming:
		return says + "; the consumer group is disabled"
	case !subscribed && g.Lite.Wildcard:
		return says + "; none of its members is online"
	case !subscribed:
		return says + "; the lite topic currently has no subscriber"
	}
	return says + heldBack(g)
}
