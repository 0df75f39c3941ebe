package compat

import (
	"context"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// TestNamespaces_AreApart: two instances with one topic and one group name see only what is their own,
// retries included.
func TestNamespaces_AreApart(t *testing.T) {
	l := parallelLab(t, 1)
	boxes := make(map[string]*inbox)
	for _, instance := range []string{"MQ_INST_1", "MQ_INST_2"} {
		topic, group := instance+"%"+l.topic, instance+"%"+l.group
		l.wire.MustCreateTopic(t, topic, 1)
		wire.Introduce(t, l.server.BrokerAddr, group, topic)
		box := newInbox()
		box.decide = func(ctx context.Context, m *primitive.MessageExt) consumer.ConsumeResult {
			if m.ReconsumeTimes > 0 {
				return consumer.ConsumeSuccess
			}
			return alwaysFails(ctx, m)
		}
		boxes[instance] = l.push(t, box, consumer.MessageSelector{}, consumer.WithNamespace(instance))
		goclient.Send(t, l.producer(t, producer.WithNamespace(instance)), l.message("of %s", instance))
	}
	for instance, box := range boxes {
		// The Go client shows the whole name of a topic to the application.
		suite.Eventually(t, limit, "the message and its retry arrive", func() bool { return len(box.all()) >= 2 })
		for i, a := range box.all() {
			if string(a.Body) != "of "+instance || int(a.ReconsumeTimes) != i || a.Topic != instance+"%"+l.topic {
				t.Errorf("%s got %q of topic %s, retry %d; want its own message, retry %d", instance, a.Body, a.Topic, a.ReconsumeTimes, i)
			}
		}
		assert.Equal(t, l.wire.MaxOffset(t, instance+"%"+l.topic, 0), 1, "the topic of %s: messages", instance)
	}
	assert.Equal(t, l.stored(t), 0, "the topic without an instance: messages")
}
