package virtual

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/wheelmqtest"
)

// produce stores n messages, which go to the four queues in turn.
func (l *lab) produce(n int) {
	for range n {
		l.Produce(wheelmqtest.ToProduce{Topic: topic, Body: []byte("order")})
	}
}

// slowConsumer starts a consumer and returns the number of messages that it has finished.
func (l *lab) slowConsumer(result consumer.ConsumeResult, opts ...consumer.Option) *atomic.Int32 {
	finished := new(atomic.Int32)
	l.push(func(*primitive.MessageExt) consumer.ConsumeResult {
		time.Sleep(workTime)
		finished.Add(1)
		return result
	}, opts...)
	return finished
}

func TestReset_WithRunningConsumer(t *testing.T) {
	t.Parallel()
	consumed := func(l *lab) { l.WaitConsumed(group, 4, limit) }
	for name, c := range map[string]struct {
		earlier, resets int
		wait            func(*lab)
	}{
		"the same offsets": {4, 1, consumed},
		"higher offsets":   {12, 1, consumed},
		"twice, advance":   {4, 2, func(l *lab) { l.Advance(0) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLab(t)
			finished := l.slowConsumer(consumer.ConsumeSuccess)
			l.produce(c.earlier)
			l.WaitConsumed(group, c.earlier, limit)
			finished.Store(0)
			for range c.resets {
				l.Reset()
			}
			l.produce(4)
			c.wait(l)
			assert.Equal(t, finished.Load(), 4, "finished messages")
			assert.Equal(t, l.Messages(topic)[0].QueueOffset, 0, "first offset")
		})
	}
	t.Run("ordered", func(t *testing.T) {
		t.Parallel()
		l := newLab(t)
		finished := l.slowConsumer(consumer.ConsumeSuccess, consumer.WithConsumerOrder(true))
		l.produce(8)
		l.WaitConsumed(group, 8, limit)
		l.Reset()
		l.produce(4)
		consumed(l)
		assert.Equal(t, finished.Load(), 12, "finished messages")
		l.Reset()
		l.produce(4) // up to the offsets that the consumer had before
		assert.Equal(t, l.Advance(0).Warning, "")
		assert.Equal(t, finished.Load(), 16, "finished messages after the second reset")
	})
	t.Run("broadcasting", func(t *testing.T) {
		t.Parallel()
		l := newLab(t)
		l.push(goclient.Succeeds, goclient.Broadcasting(t)...)
		l.produce(8)
		l.WaitConsumed(group, 8, limit)
		l.Reset()
		l.produce(4)
		consumed(l)
		assert.Equal(t, l.consumed(), 4)
	})
}

func TestClear(t *testing.T) {
	t.Parallel()
	t.Run("counts start again and offsets rise", func(t *testing.T) {
		l := newLab(t)
		finished := l.slowConsumer(consumer.ConsumeSuccess)
		for round := range int64(3) {
			l.produce(4)
			l.WaitConsumed(group, 4, limit)
			assert.Equal(t, finished.Swap(0), 4, "finished messages")
			assert.Equal(t, l.Messages(topic)[0].QueueOffset, round, "first offset")
			l.Clear()
			assert.Equal(t, l.consumed(), 0, "consumed")
			assert.Equal(t, l.Lag(group, ""), 0, "lag")
		}
	})
	t.Run("a failing listener leaves no retry or dead letter", func(t *testing.T) {
		l := newLab(t)
		finished := l.slowConsumer(consumer.ConsumeRetryLater, consumer.WithMaxReconsumeTimes(1))
		l.produce(1)
		l.Advance(time.Hour)
		require.Equal(t, len(l.DLQ(group)), 1, "dead letters")
		l.produce(1)
		l.Clear()
		l.Advance(time.Hour)
		assert.Equal(t, finished.Load(), 3, "attempts")
		assert.Equal(t, len(l.DLQ(group)), 0, "dead letters")
	})
	t.Run("open and abandoned transactions", func(t *testing.T) {
		l := newLab(t, wheelmqtest.Set("transactionCheckMax=1"))
		l.pay(&payment{local: primitive.UnkonwnState, checked: primitive.UnkonwnState})
		l.Advance(time.Hour)
		require.Equal(t, len(l.Messages(message.TopicTransCheckMax)), 1, "abandoned transactions")
		l.pay(&payment{local: primitive.UnkonwnState, checked: primitive.CommitMessageState})
		l.Clear()
		assert.Equal(t, l.Advance(time.Hour).Steps, 0, "steps")
		assert.Equal(t, len(l.Messages(topic))+len(l.Messages(message.TopicTransCheckMax)), 0, "messages")
	})
	t.Run("a new group gets what was sent since", func(t *testing.T) {
		l := newLab(t)
		l.produce(4)
		l.Clear()
		l.produce(1)
		finished := l.slowConsumer(consumer.ConsumeSuccess, consumer.WithConsumeFromWhere(consumer.ConsumeFromLastOffset))
		assert.Equal(t, l.Advance(0).Warning, "")
		assert.Equal(t, finished.Load(), 1, "finished messages")
	})
	t.Run("a group that was offline skips the cleared messages", func(t *testing.T) {
		l := newLab(t)
		t.Run("earlier test", func(t *testing.T) {
			goclient.Consumer(t, l.NameServerAddr(), group, topic, goclient.Succeeds)
			l.produce(4)
			l.WaitConsumed(group, 4, limit)
		})
		l.produce(4)
		l.Clear()
		l.produce(1)
		finished := l.slowConsumer(consumer.ConsumeSuccess)
		assert.Equal(t, l.Advance(0).Warning, "")
		assert.Equal(t, finished.Load(), 1, "finished messages")
	})
}
