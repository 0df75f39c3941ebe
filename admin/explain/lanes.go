package explain

import (
	"context"
	"fmt"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
)

// laneFacts is what the brokers say of a message's lane.
type laneFacts struct {
	claims []lane.Claim
	known  bool
}

// findLanes asks whose the message is, and returns the groups of the lanes that claim it.
func (x *explainer) findLanes(ctx context.Context) (groups []string, err error) {
	v := x.h.visible
	if v == nil {
		return nil, nil
	}
	x.h.lanes.claims, x.h.lanes.known, err = x.c.Claims(ctx, x.brokers[v.Broker], v)
	for _, claim := range x.h.lanes.claims {
		groups = append(groups, claim.Group)
	}
	return groups, err
}

// parkedByLane returns the record that a closing lane has parked in place of its retry, or nil if there is none or it was redriven.
func (h *history) parkedByLane(group string) *admin.Message {
	if h.parked == nil || h.retries[group] == nil {
		return nil
	}
	base, _ := topicname.CutRetry(h.parked.Properties[park.PropertyTopic])
	if !leftBy(h.parked, group) || h.retries[base] != nil {
		return nil
	}
	return h.parked
}

// handedBy returns the copy that a group handed to its base when it was a closing lane, or nil.
func (h *history) handedBy(group string) *admin.Message {
	for _, m := range h.handed {
		if leftBy(m, group) {
			return m
		}
	}
	return nil
}

// leftBy reports whether m is the copy of a message that a lane's group left when it closed.
func leftBy(m *admin.Message, group string) bool {
	source, ok := lane.ParseSource([]byte(m.Properties[lane.PropertyLeft]))
	return ok && string(source.Group) == group
}

func saysHanded(m *admin.Message) string {
	return fmt.Sprintf("was closed before consuming it, and handed it to %s at %s", m.Properties[message.PropertyFor], instant(m.StoreMs))
}

// inLane returns the state of a message that a lane keeps from a group. ok is false if the message is the group's.
func (x *explainer) inLane(details *admin.Group) (g Group, ok bool) {
	v, declared := x.h.visible, details.LaneOf()
	if v == nil || !x.h.lanes.known {
		return g, false
	}
	g = Group{Group: details.Name, State: OtherLane}
	// The copy names its lane, so this needs no claim, which only the original has.
	if handed := x.h.handedBy(details.Name); handed != nil {
		if retry := x.h.retries[details.Name]; retry != nil && retry.StoreMs > handed.StoreMs {
			return g, false // it was resent to the reopened lane
		}
		g.Says = saysHanded(handed)
		return g, true
	}
	name := lane.Trim(v.Properties[message.PropertyLane])
	for _, claim := range x.h.lanes.claims {
		handed := x.h.handed[claim.Base]
		switch {
		case claim.Base == details.Name && (handed != nil || x.h.retries[details.Name] != nil):
			return g, false
		case claim.Base == details.Name:
			g.Says = fmt.Sprintf("leaves it to the consumer group %s of its lane %s", claim.Group, name)
			if !claim.Closed {
				g.Says += ", and receives it if the lane closes without consuming it"
			} else if !claim.Settled {
				g.Says += ", which has closed and is still handing over its unconsumed messages"
			}
			return g, true
		case claim.Group != details.Name:
		case handed != nil:
			g.Says = saysHanded(handed)
			return g, true
		default:
			return g, false
		}
	}
	if declared.Base == "" || x.h.retries[details.Name] != nil {
		return g, false
	}
	g.Says = fmt.Sprintf("is the lane %s of %s, and the message does not belong to that lane", declared.Name, declared.Base)
	if name == declared.Name {
		g.Says = fmt.Sprintf("is the lane %s of %s, which was not open when the message entered its topic", declared.Name, declared.Base)
	}
	return g, true
}
