package proxy_test

import (
	"fmt"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/wheelmq/wheelmq/control"
)

func TestNamedTimers_CreateADelayTopic(t *testing.T) {
	both(t, func(l *lab) {
		u := l.connect()
		for name, value := range map[string]string{"WMQ_TIMER_CANCEL": "true", "WMQ_REPEAT": "@every 24h"} {
			m := newMessage("m", nil)
			m.Topic, m.UserProperties = &v2.Resource{Name: name}, map[string]string{"WMQ_TIMER_KEY": "k", name: value}
			l.status(u.trySend(m), v2.Code_OK)
			l.equal(l.broker.Control().Broker().TopicConfig(name).Attributes["message.type"], "DELAY")
		}
	})
}

func TestNamedTimers_OnADelayTopic(t *testing.T) {
	both(t, func(l *lab) {
		l.createTopic("DELAY", 1)
		u := l.connect()
		send := func(sys *v2.SystemProperties, name, value string) *v2.SendMessageResponse {
			m := newMessage("m", sys)
			m.UserProperties = map[string]string{"WMQ_TIMER_KEY": "k", name: value}
			return u.trySend(m)
		}
		pending := func() int64 { return must(l.broker.Control().NamedTimers(l.Context(), control.NamedFilter{})).Total }
		l.equal(fmt.Sprint(u.route(nil).MessageQueues[0].AcceptMessageTypes), "[DELAY NORMAL]")
		l.status(u.trySend(newMessage("m", nil)), v2.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE)
		l.status(send(nil, "WMQ_REPEAT", "0 0 9 ? * 7"), v2.Code_BAD_REQUEST)
		l.status(send(nil, "WMQ_REPEAT", "0 0 0 L * ?"), v2.Code_OK)
		l.equal(pending(), int64(1))
		l.status(send(&v2.SystemProperties{DeliveryTimestamp: timestamppb.New(time.Now().Add(time.Hour))}, "a", "b"), v2.Code_OK)
		l.status(send(nil, "WMQ_TIMER_CANCEL", "true"), v2.Code_OK)
		l.equal(pending(), int64(0))
	}, "useDelayLevel=true")
}
