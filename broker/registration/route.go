package registration

import (
	"context"
	"fmt"
	"time"

	"github.com/wheelmq/wheelmq/internal/base/calllimit"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// routeTimeout is short because a client waits for the lookup.
const routeTimeout = time.Second

// Route returns a topic's route from the first name server that answers. It is empty for an unknown topic.
func (s *Service) Route(topic string) (route remoting.TopicRouteData, err error) {
	ctx, cancel := calllimit.Context(s.tasks.Context(), routeTimeout)
	defer cancel()
	var last error
	for _, l := range s.currentLinks() {
		route, err := s.routeFrom(ctx, l.addr, topic)
		if err == nil {
			return route, nil
		}
		last = err
	}
	return route, last
}

func (s *Service) routeFrom(ctx context.Context, addr, topic string) (route remoting.TopicRouteData, err error) {
	conn, err := s.opts.Dialer.Dial(ctx, addr)
	if err != nil {
		return route, fmt.Errorf("registration: %w", err)
	}
	defer conn.Close()
	reply, err := conn.Exchange(ctx, remoting.GetRouteInfoByTopic, rpc.Ext(&remoting.GetRouteInfoRequest{Topic: topic, Inspect: true}), nil)
	if err != nil {
		return route, fmt.Errorf("registration: route of %s: %w", topic, err)
	}
	if reply.Code == remoting.SystemError {
		return route, fmt.Errorf("registration: route of %s: %s", topic, reply.Remark)
	}
	if reply.Code != remoting.Success {
		return route, nil // it does not know the topic
	}
	if err := fastjson.Unmarshal(reply.Body, &route); err != nil {
		return route, fmt.Errorf("registration: route of %s: %w", topic, err)
	}
	return route, nil
}
