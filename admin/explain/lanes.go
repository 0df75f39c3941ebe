package explain

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/message"
)

// laneFacts is what the brokers say of a message's lane.
type laneFacts struct {
	claims []lane.Claim
	known  bool
}

// findLanes asks whose the message is, and returns the groups of the lanes that claim it.
func (x *explainer) findLanes(ctx context.Context, readers []string) (groups []string, err error) {
	v := x.h.visible
	claims, known, err := x.c.Claims(ctx, x.brokers[v.Broker], v)
	x.h.lanes.known = known
	return x.h.lanes.keep(claims, readers), err
}

// keep notes the claims that concern the readers of the message's topic, and returns the groups of the lanes that have the message.
// A lane's name is usually shared by the lanes of many services, most of which never read this topic. A broker that has just
// joined the cluster cannot tell those from the others, but the readers on all brokers can.
func (f *laneFacts) keep(claims []lane.Claim, readers []string) (groups []string) {
	for _, claim := range claims {
		if claim.Unlisted && !slices.Contains(readers, claim.Group) && !slices.Contains(readers, claim.Base) {
			continue
		}
		f.claims = append(f.claims, claim)
		if !isLapsed(claim) {
			groups = append(groups, claim.Group)
		}
	}
	return groups
}

// isLapsed reports whether a lane has closed without ever having had the message.
func isLapsed(claim lane.Claim) bool { return claim.Unlisted && claim.Closed }

// inLane returns the state of a message that a lane keeps from a group. ok is false if the message is the group's.
func (x *explainer) inLane(own *view, details *admin.Group) (g Group, ok bool) {
	v, declared := x.h.visible, details.LaneOf()
	if v == nil || !x.h.lanes.known {
		return g, false
	}
	g = Group{Group: details.Name, State: OtherLane}
	if m := own.handedOver; m != nil { // the copy names its lane, so this needs no claim, which only the original has
		g.Says = fmt.Sprintf("was closed before consuming it, and handed it to %s at %s", m.Properties[message.PropertyFor], instant(m.StoreMs))
		return g, true
	}
	name := lane.Trim(v.Properties[message.PropertyLane])
	for _, claim := range x.h.lanes.claims {
		switch {
		case isLapsed(claim):
			if claim.Group == details.Name && declared.Base != "" && own.retry == nil {
				g.Says = fmt.Sprintf("was closed before it read the topic on %s, and leaves the message to %s", v.Broker, claim.Base)
				return g, true
			}
		case claim.Group == details.Name, claim.Base == details.Name && cmp.Or(own.retry, own.handed) != nil:
			return g, false
		case claim.Base == details.Name:
			g.Says = fmt.Sprintf("leaves it to the consumer group %s of its lane %s", claim.Group, name)
			if !claim.Closed {
				g.Says += ", and receives it if the lane closes without consuming it"
			} else if !claim.Settled {
				g.Says += ", which has closed and is still handing over its unconsumed messages"
			}
			return g, true
		}
	}
	if declared.Base == "" || own.retry != nil {
		return g, false
	}
	g.Says = fmt.Sprintf("is the lane %s of %s, and the message does not belong to that lane", declared.Name, declared.Base)
	if name == declared.Name {
		g.Says = fmt.Sprintf("is the lane %s of %s, which was not open when the message entered its topic", declared.Name, declared.Base)
	}
	return g, true
}
