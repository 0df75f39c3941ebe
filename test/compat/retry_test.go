package compat

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// retryLevel 1 is 1 s, so that three attempts take two seconds.
const retryLevel = 1

func alwaysFails(ctx context.Context, _ *primitive.MessageExt) consumer.ConsumeResult {
	concurrently, _ := primitive.GetConcurrentlyCtx(ctx)
	concurrently.DelayLevelWhenNextConsume = retryLevel
	return consumer.ConsumeRetryLater
}

// TestRetriesThenDeadLetterQueue fails a message until its two retries are used
// up; a message beside it succeeds at the second attempt.
func TestRetriesThenDeadLetterQueue(t *testing.T) {
	l := parallelLab(t, 2)
	p := l.producer(t)
	box := newInbox()
	box.decide = func(ctx context.Context, m *primitive.MessageExt) consumer.ConsumeResult {
		if string(m.Body) == "recovers" && m.ReconsumeTimes == 1 {
			return consumer.ConsumeSuccess
		}
		return alwaysFails(ctx, m)
	}
	l.push(t, box, consumer.MessageSelector{}, consumer.WithMaxReconsumeTimes(2))
	doomed := l.message("doomed").WithTag("t")
	doomed.WithKeys([]string{"k"})
	result := goclient.Send(t, p, doomed)
	goclient.Send(t, p, l.message("recovers"))

	c := wire.Dial(t, l.server.BrokerAddr)
	dead := c.MustPull(t, wire.Pull{Group: suite.Name(t, "reader"), Topic: "%DLQ%" + l.group, Suspend: limit})
	for dead.Code != wire.Success {
		// The queue did not exist yet, or nothing came within the suspend time.
		require.False(t, dead.Code != wire.TopicNotExist && dead.Code != wire.PullNotFound, "dead letter queue: %v", dead.Frame)
		time.Sleep(50 * time.Millisecond)
		dead = c.MustPull(t, wire.Pull{Group: suite.Name(t, "reader"), Topic: "%DLQ%" + l.group, Suspend: limit})
	}
	require.EqualSlices(t, wire.Bodies(dead.Messages), []string{"doomed"}, "dead letters")
	m := dead.Messages[0]
	for name, want := range map[string]string{
		"RETRY_TOPIC": l.topic, "ORIGIN_MESSAGE_ID": result.OffsetMsgID, "UNIQ_KEY": result.MsgID, "TAGS": "t", "KEYS": "k",
	} {
		assert.Equal(t, m.Properties[name], want, "property %s of the dead letter", name)
	}
	suite.Eventually(t, limit, "the other message recovers", func() bool { return box.counts()["recovers"] >= 2 })

	var previous time.Time
	attempts := map[string]int32{}
	for _, a := range box.all() {
		body := string(a.Body)
		assert.Equal(t, a.ReconsumeTimes, attempts[body], "attempt %d at %q has reconsumeTimes %d", attempts[body], body, a.ReconsumeTimes)
		attempts[body]++
		if body != "doomed" {
			continue
		}
		assert.Equal(t, a.Topic, l.topic, "the application sees the topic")
		assert.Equal(t, a.MsgId, result.MsgID, "the application sees the id")
		assert.AtLeast(t, a.at.Sub(previous), await.Shortest(time.Second), "a retry came after")
		previous = a.at
	}
	assert.DeepEqual(t, attempts, map[string]int32{"doomed": 3, "recovers": 2}, "attempts")
}

// The Go client asks for the route of its retry topic before its first heartbeat. Without a route in that answer, the
// group's first retry waits until the client asks again, 30 s later.
func TestFirstRetryOfNewGroup_DoesNotWaitForTheNextRoute(t *testing.T) {
	t.Parallel()
	_, answer := wire.Dial(t, suite.Server().NameServerAddr).Route(t, "%RETRY%"+suite.Name(t, "unknown"))
	suite.Differs(t, "compat/first-retry-of-new-group", answer.Code == wire.Success, fmt.Sprintf("the first query gets code %d", answer.Code))
}
