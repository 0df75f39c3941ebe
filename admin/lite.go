package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
)

// MaxLiteRows is the most lite topics that a broker lists in one answer.
const MaxLiteRows = 10_000

// ErrNotLite is wrapped for a topic that has no lite topics, and for a group that reads none.
var ErrNotLite = errors.New("not of the type LITE")

// isNotLite reports whether a broker has refused a question about lite topics because it does not apply.
func isNotLite(err error) bool {
	return hasCode(err, remoting.InvalidParameter, remoting.TopicNotExist, remoting.SubscriptionGroupNotExist,
		remoting.RequestCodeNotSupported)
}

// Parent is a topic of the type LITE, over all brokers.
type Parent struct {
	// Total counts its lite topics. One that has messages on two brokers counts twice.
	Total             int64    `json:"total"`
	ExpirationMinutes int64    `json:"expirationMinutes"` // after the last send to a lite topic; below 1: never
	Groups            []string `json:"groups"`            // the lite groups that are bound to it
}

// LiteTopic is the part of a lite topic that one broker has.
type LiteTopic struct {
	Name   string `json:"liteTopic"`
	Broker string `json:"broker"`
	Min    int64  `json:"minOffset"`
	Max    int64  `json:"maxOffset"` // 0 if the broker lacks it
	LastMs int64  `json:"lastMs"`    // store time of the newest message
}

// LitePage is a page of a parent's lite topics, by name and broker.
type LitePage struct {
	Topics []LiteTopic `json:"topics"`
	Next   string      `json:"next,omitempty"` // the name that the next page follows; empty on the last
}

// LiteDetails is one lite topic over all brokers.
type LiteDetails struct {
	Parent      string                    `json:"topic"`
	Name        string                    `json:"liteTopic"`
	Parts       []LiteTopic               `json:"brokers"` // of the brokers that have the lite topic
	Subscribers []remoting.LiteSubscriber `json:"subscribers"`
}

// askParent calls ask for each broker of a parent. It wraps ErrNotLite if the topic is a parent on none.
func (c *Client) askParent(ctx context.Context, parent string, ask func(Broker) error) error {
	route, err := c.Route(ctx, parent)
	if err != nil {
		return err
	}
	return askLite(route.Brokers, ask, fmt.Errorf("admin: topic %q has no lite topics: it is %w", parent, ErrNotLite))
}

// askLite calls ask for each broker. It returns notLite if the question has applied to none.
func askLite(brokers []Broker, ask func(Broker) error, notLite error) error {
	for _, b := range brokers {
		if err := ask(b); err == nil {
			notLite = nil
		} else if !isNotLite(err) {
			return err
		}
	}
	return notLite
}

// Parent describes a topic of the type LITE (GET_PARENT_TOPIC_INFO, 200075). It wraps ErrNotLite for another.
func (c *Client) Parent(ctx context.Context, topic string) (Parent, error) {
	p := Parent{Groups: []string{}}
	err := c.askParent(ctx, topic, func(b Broker) error {
		var got remoting.ParentTopicInfo
		if err := c.read(ctx, b.Addr, remoting.GetParentTopicInfo, &remoting.ParentTopicInfoRequest{Topic: topic}, &got); err != nil {
			return err
		}
		p.Total += int64(got.LiteTopicCount)
		p.ExpirationMinutes = got.TTL
		p.Groups = append(p.Groups, got.Groups...)
		return nil
	})
	slices.Sort(p.Groups)
	p.Groups = slices.Compact(p.Groups)
	return p, err
}

// LiteTopics returns the lite topics of a parent that follow a name, up to limit names. limit is from 1 to MaxLiteRows.
// It wraps ErrNotLite for RocketMQ too, which cannot list them.
func (c *Client) LiteTopics(ctx context.Context, parent, after string, limit int) (LitePage, error) {
	rows, more := []LiteTopic{}, false
	request := &remoting.ListLiteTopicsRequest{Topic: parent, After: after, Limit: int32(limit)}
	err := c.askParent(ctx, parent, func(b Broker) error {
		var got remoting.LiteTopicList
		err := c.read(ctx, b.Addr, remoting.ListLiteTopics, request, &got)
		for _, row := range got.Rows {
			rows = append(rows, liteTopicOf(row.LiteTopic, b, row.LiteTopicOffset))
		}
		more = more || got.Next != ""
		return err
	})
	slices.SortStableFunc(rows, func(a, b LiteTopic) int { return cmp.Compare(a.Name, b.Name) })
	names := 0
	for i, row := range rows {
		if i == 0 || row.Name != rows[i-1].Name {
			names++
		}
		if names > limit {
			rows, more = rows[:i], true
			break
		}
	}
	page := LitePage{Topics: rows}
	if more && len(rows) > 0 {
		page.Next = rows[len(rows)-1].Name
	}
	return page, err
}

func liteTopicOf(name string, b Broker, extent remoting.LiteTopicOffset) LiteTopic {
	return LiteTopic{Name: name, Broker: b.Name, Min: extent.MinOffset, Max: extent.MaxOffset, LastMs: extent.LastUpdateTimestamp}
}

// LiteTopic describes one lite topic. It wraps ErrNotFound if the lite topic has neither messages nor subscribers.
func (c *Client) LiteTopic(ctx context.Context, parent, name string) (LiteDetails, error) {
	d := LiteDetails{Parent: parent, Name: name, Parts: []LiteTopic{}, Subscribers: []remoting.LiteSubscriber{}}
	err := c.askParent(ctx, parent, func(b Broker) error {
		part, subscribers, err := c.LiteTopicOn(ctx, b, parent, name)
		if part.Max > 0 {
			d.Parts = append(d.Parts, part)
		}
		d.Subscribers = append(d.Subscribers, subscribers...)
		return err
	})
	slices.SortFunc(d.Subscribers, func(a, b remoting.LiteSubscriber) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.ClientID, b.ClientID))
	})
	d.Subscribers = slices.Compact(d.Subscribers)
	if err == nil && len(d.Parts) == 0 && len(d.Subscribers) == 0 {
		err = fmt.Errorf("admin: lite topic %q of %q: %w", name, parent, ErrNotFound)
	}
	return d, err
}

// LiteTopicOn returns a lite topic and its subscribers as one broker has them (GET_LITE_TOPIC_INFO, 200076).
func (c *Client) LiteTopicOn(ctx context.Context, b Broker, parent, name string) (LiteTopic, []remoting.LiteSubscriber, error) {
	var got remoting.LiteTopicInfo
	err := c.read(ctx, b.Addr, remoting.GetLiteTopicInfo, &remoting.LiteTopicInfoRequest{ParentTopic: parent, LiteTopic: name}, &got)
	return liteTopicOf(name, b, got.TopicOffset), got.Subscriber, err
}

// LiteParentOn returns the topic to which a broker binds a group, or "" if it is no lite group there. It creates no group.
func (c *Client) LiteParentOn(ctx context.Context, b Broker, group string) (string, error) {
	var got remoting.LiteGroupInfo
	// Without a name the broker would measure all lite topics.
	err := c.read(ctx, b.Addr, remoting.GetLiteGroupInfo, &remoting.LiteGroupInfoRequest{Group: group, LiteTopic: "-"}, &got)
	if isNotLite(err) {
		return "", nil
	}
	return got.ParentTopic, err
}

// readRoute is Route, and also finds the brokers that may have a light queue, which no name server knows.
func (c *Client) readRoute(ctx context.Context, name string) (*Route, error) {
	route, err := c.Route(ctx, name)
	if !errors.Is(err, ErrNotFound) || !lightname.Is(name) {
		return route, err
	}
	if parent, _, isLite := lightname.SplitLite(name); isLite {
		return c.Route(ctx, parent)
	}
	brokers, err := c.anyBroker(ctx)
	return &Route{Brokers: brokers}, err
}
