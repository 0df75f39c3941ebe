package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// Lane is a lane over all brokers. Its state is the least advanced one.
type Lane struct {
	lane.Status
	// OpenOn lists the brokers on which the lane is open. The list is nil if the lane is open everywhere.
	OpenOn []string `json:"openOn,omitempty"`
}

// Lanes lists the lanes of a base, the lane that has the group, or all lanes if group is "". With count it reads messages
// to find out how many wait. A broker that does not know lanes has none.
func (c *Client) Lanes(ctx context.Context, group string, count bool) ([]Lane, error) {
	brokers, err := c.anyBroker(ctx)
	if err != nil {
		return nil, err
	}
	lanes := []Lane{}
	for _, b := range brokers {
		answer, err := c.askLanes(ctx, b, lane.Query{Group: group, Count: count})
		if err != nil {
			return nil, err
		}
		for _, status := range answer.Lanes {
			i := slices.IndexFunc(lanes, func(l Lane) bool { return l.Group == status.Group })
			if i < 0 {
				i = len(lanes)
				lanes = append(lanes, Lane{Status: status})
			} else {
				lanes[i].Add(status)
			}
			if status.State == lane.Open {
				lanes[i].OpenOn = append(lanes[i].OpenOn, b.Name)
			}
		}
	}
	for i := range lanes {
		if len(lanes[i].OpenOn) == len(brokers) {
			lanes[i].OpenOn = nil
		}
	}
	slices.SortStableFunc(lanes, func(a, b Lane) int { return cmp.Or(cmp.Compare(a.Base, b.Base), cmp.Compare(a.Name, b.Name)) })
	return lanes, nil
}

func (c *Client) askLanes(ctx context.Context, b Broker, query lane.Query) (answer lane.Answer, err error) {
	if err := c.post(ctx, b.Addr, remoting.GetLanes, query, 0, &answer); unless(err, remoting.RequestCodeNotSupported) != nil {
		return answer, fmt.Errorf("admin: lanes on %s: %w", b.Name, err)
	}
	return answer, nil
}

// KnownLanes is Lanes for a caller that can do without lanes. A user who may not list lanes gets none, and no error.
func (c *Client) KnownLanes(ctx context.Context, group string, count bool) ([]Lane, error) {
	lanes, err := c.Lanes(ctx, group, count)
	return lanes, unless(err, remoting.NoPermission)
}

// Claims returns the lanes that were open for a message when it entered its topic, including those that are not known to read
// that topic. known is false for a user who may not ask.
func (c *Client) Claims(ctx context.Context, b Broker, m *Message) (claims []lane.Claim, known bool, err error) {
	name := lane.Trim(m.Properties[message.PropertyLane])
	if name == "" || m.Properties[message.PropertyFor] != "" { // a closed lane's copy for its base enters no other lane
		return nil, true, nil
	}
	asked := lane.Message{Topic: m.Topic, Lane: name, LogOffset: m.CommitLogOffset, Unlisted: true}
	answer, err := c.askLanes(ctx, b, lane.Query{Message: &asked})
	if hasCode(err, remoting.NoPermission) {
		return nil, false, nil
	}
	return answer.Claims, true, err
}

// LaneOf returns what a group's attributes declare on any broker.
func (g *Group) LaneOf() lane.Declaration {
	attributes := make(map[string]string)
	for _, s := range g.Attributes {
		attributes[s.Name] = s.Value
	}
	return lane.Of(attributes)
}

// A LaneOpening describes a lane that is to be open.
type LaneOpening struct {
	Base, Name string
	Group      string         // "": the group that the lane has, or else lane.GroupName
	Idle       *time.Duration // nil keeps what the lane has
	Takeover   bool           // confirms that a group in use becomes the lane
}

// ErrInUse means that a lane is not opened because its group has another task.
var ErrInUse = errors.New("the lane is not opened")

// OpenLane opens a lane on every broker and returns its group. A new group retries and orders like the base. It wraps
// ErrNotFound if no broker knows the base, and ErrInUse.
func (c *Client) OpenLane(ctx context.Context, o LaneOpening) (group string, err error) {
	if err := lane.CheckName(o.Name); err != nil {
		return "", fmt.Errorf("the lane %q: %w", o.Name, err)
	}
	configs, brokers, err := c.allGroupConfigs(ctx)
	if err != nil {
		return "", err
	}
	base := configs[o.Base]
	if base == nil {
		return "", fmt.Errorf("admin: group %q: %w", o.Base, ErrNotFound)
	}
	group = cmp.Or(o.Group, groupOfLane(configs, o.Base, o.Name), lane.GroupName(o.Base, o.Name))
	values := attribute.Values{lane.AttributeOf: o.Base, lane.AttributeName: o.Name, lane.AttributeState: lane.Open}
	if o.Takeover {
		values[lane.EditTakeover] = "true"
	} else if err := c.refuseGroupInUse(ctx, brokers, configs[group], o); err != nil {
		return "", err
	}
	if configs[group] == nil && subscription.EnforcesRetryLimit(&base.SubscriptionGroupConfig) {
		values[subscription.RetryLimitEnforced] = "true"
	}
	if o.Idle != nil {
		values[lane.AttributeIdle] = lane.FormatIdle(*o.Idle)
	}
	return group, c.PutGroupWith(ctx, group, values, func(g *remoting.SubscriptionGroupConfig) {
		if configs[group] == nil {
			g.RetryMaxTimes, g.GroupRetryPolicy = base.RetryMaxTimes, base.GroupRetryPolicy
			g.ConsumeMessageOrderly = base.ConsumeMessageOrderly
		}
	})
}

// refuseGroupInUse looks at all brokers before any is changed. config may be nil.
func (c *Client) refuseGroupInUse(ctx context.Context, brokers []Broker, config *groupConfig, o LaneOpening) error {
	if config == nil {
		return nil
	}
	var ordinary []Broker
	for _, b := range brokers {
		attributes, exists := config.attributes[b.Name]
		switch d := lane.Of(attributes); {
		case exists && d.Base == "":
			ordinary = append(ordinary, b)
		case exists && (d.Base != o.Base || d.Name != o.Name):
			return fmt.Errorf("%w: the group %s is the lane %s of %s", ErrInUse, config.GroupName, d.Name, d.Base)
		}
	}
	lag, err := c.lagAt(ctx, ordinary, config.GroupName)
	if unless(err, remoting.NoPermission) != nil { // each broker refuses for itself too
		return err
	}
	var topics []string
	for _, q := range lag.Queues {
		if !message.IsDerived(q.Topic) {
			topics = append(topics, q.Topic)
		}
	}
	if len(topics) > 0 {
		return fmt.Errorf("%w: %s", ErrInUse, lane.InUse(config.GroupName, slices.Compact(topics)))
	}
	return nil
}

// CloseLane closes a lane on every broker and returns its group. The hand-over goes on afterwards. It wraps ErrNotFound if
// no broker knows the lane.
func (c *Client) CloseLane(ctx context.Context, base, name string) (group string, err error) {
	configs, brokers, err := c.allGroupConfigs(ctx)
	if err != nil {
		return "", err
	}
	if group = groupOfLane(configs, base, name); group == "" {
		return "", fmt.Errorf("admin: lane %q of %q: %w", name, base, ErrNotFound)
	}
	values := attribute.Values{lane.AttributeOf: base, lane.AttributeName: name, lane.AttributeState: lane.Closed}
	// Where the group is an ordinary one, it stays that.
	brokers = slices.DeleteFunc(slices.Clone(brokers), func(b Broker) bool {
		attributes, exists := configs[group].attributes[b.Name]
		return exists && lane.Of(attributes).Base == ""
	})
	return group, c.Among(brokers, c.opts.Local).PutGroupWith(ctx, group, values, func(*remoting.SubscriptionGroupConfig) {})
}

// groupOfLane returns the group that declares a lane on any broker, or "". An open one comes first.
func groupOfLane(configs map[string]*groupConfig, base, name string) (found string) {
	for _, group := range slices.Sorted(maps.Keys(configs)) {
		for _, attributes := range configs[group].attributes {
			switch d := lane.Of(attributes); {
			case d.Base != base || d.Name != name:
			case !d.Closed:
				return group
			default:
				found = cmp.Or(found, group)
			}
		}
	}
	return found
}

// refuseBusyLanes says why a group must not lose its retry topics yet.
func (c *Client) refuseBusyLanes(ctx context.Context, group string) error {
	lanes, err := c.KnownLanes(ctx, group, false)
	for _, l := range lanes {
		if busy := l.Busy(); busy != nil {
			return remoting.Errorf(remoting.SystemError, "the group %s is not deleted: %v", group, busy)
		}
	}
	return err
}

// ErrClosedLane means that a reset is refused because its group is a closed lane.
var ErrClosedLane = errors.New("a reset has no effect")

// refuseClosedLane says why a reset would give a group nothing.
func (c *Client) refuseClosedLane(ctx context.Context, group string) error {
	lanes, err := c.KnownLanes(ctx, group, false)
	for _, l := range lanes {
		if l.Group == group && l.State == lane.Closed {
			return fmt.Errorf("%w: the group %s is a closed lane of %s, and cannot consume messages again", ErrClosedLane, group, l.Base)
		}
	}
	return err
}
