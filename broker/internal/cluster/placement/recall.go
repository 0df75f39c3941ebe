package placement

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// Recalls completes the recalls and cancels of rescheduled messages; see timer.Finder.
type Recalls interface {
	RecallsMayMiss() bool
	Recall(ctx context.Context, h *message.RecallHandle) error
	CancelsMayMiss() bool
	CancelRescheduled(ctx context.Context, topic, uniqKey string) error
}

var errDeliveredEarly = &remoting.Error{
	Code: remoting.IllegalOperation, Remark: "recall failed, the message was rescheduled to an earlier time and has been delivered",
}

// Wrap returns a copy of routes in which a recall follows a message that has moved. Otherwise the recall would reach only
// the group that first accepted the message, find nothing there, and still succeed.
func (s *Service) Wrap(routes []remoting.Route) []remoting.Route {
	routes = slices.Clone(routes)
	for i, r := range routes {
		if r.Code != remoting.RecallMessage {
			continue
		}
		routes[i].Handler = func(ex *remoting.Exchange) error {
			if s.opts.Transfer.Moved() || s.opts.Recalls.RecallsMayMiss() || s.ofGoneGroup(&ex.Req) {
				return s.later(ex, "", s.recall)
			}
			return r.Handler(ex)
		}
	}
	return routes
}

func parseRecall(command *remoting.Command) (handle message.RecallHandle, ok bool) {
	text, _ := command.Ext.Get("recallHandle")
	return message.ParseRecallHandle(string(text))
}

// ofGoneGroup reports whether a recall's handle names a group that has left. Java's client then asks any other group.
func (s *Service) ofGoneGroup(command *remoting.Command) bool {
	handle, ok := parseRecall(command)
	return ok && s.opts.Members.Gone(handle.Broker)
}

// recall stores a recall here and at every group that may have the message.
func (s *Service) recall(ctx context.Context, r *request) (*remoting.Command, error) {
	handle, ok := parseRecall(&r.command)
	readdress := func(group string) {
		r.command.Ext.Set("recallHandle", string(message.AppendRecallHandle(nil, handle.Topic, group, handle.DeliverMs, []byte(handle.UniqKey))))
	}
	lost := ok && s.opts.Members.Gone(handle.Broker)
	if lost {
		readdress(s.opts.Peers.Self)
	}
	answer, err := s.opts.Begin(&r.command, r.From)(ctx)
	if err != nil || answer.Code != remoting.Success {
		return answer, err
	}
	switch err := s.opts.Recalls.Recall(ctx, &handle); {
	case errors.Is(err, timer.ErrTooLate):
		return nil, errDeliveredEarly
	case err != nil:
		return nil, remoting.Errorf(remoting.ServiceNotAvailable, "cannot tell whether the recall has reached a rescheduled message: %v", err)
	}
	// A receiver remembers only its latest recalls, so a rescheduled message must not arrive long after its recall.
	if err := s.opts.Transfer.Flush(ctx, handle.Topic); err != nil {
		return nil, remoting.Errorf(remoting.ServiceNotAvailable, "the message may have moved to another broker group: %v", err)
	}
	groups, err := s.opts.Transfer.Receivers(ctx)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(groups, s.opts.Members.Gone) || lost {
		// A group that has left has passed its messages on to any of the others.
		groups = slices.AppendSeq(groups, maps.Keys(s.opts.Peers.Route(ctx, handle.Topic).Others))
	}
	r.Via = append(r.Via, s.opts.Peers.Self)
	for _, group := range groups {
		if slices.Contains(r.Via, group) {
			continue
		}
		readdress(group)
		theirs, err := s.tell(ctx, group, r)
		r.Via = append(r.Via, group)
		switch {
		case err != nil:
			return nil, remoting.Errorf(remoting.ServiceNotAvailable, "the message may have moved to %v", err)
		case theirs != nil && theirs.Code != remoting.Success && theirs.Code != remoting.TopicNotExist:
			return theirs, nil
		}
	}
	return answer, nil
}

// tell is forward, but passes over a group that has left or that runs RocketMQ.
func (s *Service) tell(ctx context.Context, group string, r *request) (*remoting.Command, error) {
	answer, err := s.forward(ctx, group, r)
	if s.opts.Members.Gone(group) || errors.Is(err, peers.ErrUnsupported) {
		return answer, nil
	}
	return answer, peers.Explain(err)
}
