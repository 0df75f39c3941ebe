package compat

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	rocketmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// TestPushConcurrently_RunsInParallelAndCommits holds every message until
// several are in hand at once.
func TestPushConcurrently_RunsInParallelAndCommits(t *testing.T) {
	l := parallelLab(t, 4)
	p := l.producer(t)
	want := numbered("concurrent", 200)
	for _, body := range want {
		require.NoError(t, p.SendOneWay(t.Context(), primitive.NewMessage(l.topic, []byte(body))))
	}
	const together = 5
	var inHand sync.WaitGroup
	inHand.Add(together)
	var entered atomic.Int64
	box := newInbox()
	box.decide = func(context.Context, *primitive.MessageExt) consumer.ConsumeResult {
		if entered.Add(1) <= together {
			inHand.Done()
		}
		inHand.Wait()
		return consumer.ConsumeSuccess
	}
	l.push(t, box, consumer.MessageSelector{}, consumer.WithConsumeGoroutineNums(together))
	box.wantOnce(t, want...)
	l.committed(t, len(want))
}

// TestPushOrderly_KeepsTheOrderOfEachKey lets one message fail twice: it comes
// again before its successors.
func TestPushOrderly_KeepsTheOrderOfEachKey(t *testing.T) {
	l := parallelLab(t, 4)
	p := l.producer(t, producer.WithQueueSelector(producer.NewHashQueueSelector()))
	const each = 25
	keys := []string{"anna", "bert", "cleo", "dora"}
	for i := range each {
		for _, key := range keys {
			goclient.Send(t, p, l.message("%s %d", key, i).WithShardingKey(key))
		}
	}
	const stubborn = "bert 7"
	var mu sync.Mutex
	failures := 0
	box := newInbox()
	box.decide = func(ctx context.Context, m *primitive.MessageExt) consumer.ConsumeResult {
		mu.Lock()
		defer mu.Unlock()
		if string(m.Body) == stubborn && failures < 2 {
			failures++
			orderly, _ := primitive.GetOrderlyCtx(ctx)
			orderly.SuspendCurrentQueueTimeMillis = 50
			return consumer.SuspendCurrentQueueAMoment
		}
		return consumer.ConsumeSuccess
	}
	l.push(t, box, consumer.MessageSelector{}, consumer.WithConsumerOrder(true))
	box.wait(t, each*len(keys))
	seen := make(map[string][]string)
	for _, a := range box.all() {
		key, _, _ := strings.Cut(string(a.Body), " ")
		seen[key] = append(seen[key], string(a.Body))
	}
	for _, key := range keys {
		// Repetitions of the stubborn message are neighbours, or the order is broken.
		assert.EqualSlices(t, slices.Compact(seen[key]), numbered(key, each), "%s arrived as", key)
	}
	assert.Equal(t, box.counts()[stubborn], 3, "%q was tried this many times", stubborn)
}

func TestPushBroadcast_EveryMemberGetsEverything(t *testing.T) {
	l := parallelLab(t, 4)
	want := l.sendNumbered(t, "broadcast", 20)
	for range 3 {
		l.consume(t, goclient.Broadcasting(t)...).wantOnce(t, want...)
	}
}

func TestPushWithTags_GetsOnlyThose(t *testing.T) {
	l := parallelLab(t, 2)
	p := l.producer(t)
	var want []string
	for i := range 30 {
		tag := []string{"red", "green", "blue"}[i%3]
		m := l.message("%s %d", tag, i).WithTag(tag)
		if tag != "green" {
			want = append(want, string(m.Body))
		}
		goclient.Send(t, p, m)
	}
	box := l.push(t, newInbox(), consumer.MessageSelector{Type: consumer.TAG, Expression: "red || blue"})
	box.wantOnce(t, want...)
}

func TestPullConsumer_PullsAndPolls(t *testing.T) {
	l := parallelLab(t, 2)
	want := l.sendNumbered(t, "pull", 40)
	c := l.pullConsumer(t)
	require.NoError(t, c.Subscribe(l.topic, consumer.MessageSelector{}))
	require.NoError(t, c.Start())
	// The client may panic if it stops while messages arrive, so this consumer takes them all first.
	t.Cleanup(func() { _ = c.Shutdown() })
	assert.EqualSlices(t, slices.Sorted(slices.Values(poll(t, c, len(want)))), slices.Sorted(slices.Values(want)), "polled")

	l.settle(t, len(want))
	pulled := 0
	for queue := range l.queues {
		mq := &primitive.MessageQueue{Topic: l.topic, BrokerName: "broker-a", QueueId: queue}
		result := require.Value(c.PullFrom(t.Context(), mq, 0, 32))(t)
		if result.Status != primitive.PullFound || result.NextBeginOffset != int64(len(result.GetMessageExts())) {
			t.Errorf("pull of queue %d: status %d, next %d, %d messages", queue, result.Status, result.NextBeginOffset, len(result.GetMessageExts()))
		}
		pulled += len(result.GetMessageExts())
	}
	assert.Equal(t, pulled, len(want), "pulled this many messages")
}

// TestConsumeFromWhere_ClusteringOnYoungTopic: as long as the first message is
// at hand, a new group gets the history whatever its policy says.
func TestConsumeFromWhere_ClusteringOnYoungTopic(t *testing.T) {
	t.Parallel()
	for name, where := range policies {
		t.Run(name, func(t *testing.T) {
			l := parallelLab(t, 1)
			want := l.sendNumbered(t, "history", 10)
			l.settle(t, len(want))
			l.consume(t, consumer.WithConsumeFromWhere(where)).wantOnce(t, want...)
		})
	}
}

var policies = map[string]consumer.ConsumeFromWhere{
	"first": consumer.ConsumeFromFirstOffset, "last": consumer.ConsumeFromLastOffset, "timestamp": consumer.ConsumeFromTimestamp,
}

// TestConsumeFromWhere_Broadcast shows the policies where the client itself
// applies them: broadcasting members ask the broker for the end of a queue or
// for the offset at a time.
func TestConsumeFromWhere_Broadcast(t *testing.T) {
	t.Parallel()
	// The client reads the timestamp as UTC with a resolution of a second.
	const layout = "20060102150405"
	for name, tc := range map[string]struct {
		where   consumer.ConsumeFromWhere
		stamp   time.Duration
		history bool
	}{
		"first":                       {consumer.ConsumeFromFirstOffset, 0, true},
		"last":                        {consumer.ConsumeFromLastOffset, 0, false},
		"timestamp before the topic":  {consumer.ConsumeFromTimestamp, -time.Hour, true},
		"timestamp after the history": {consumer.ConsumeFromTimestamp, time.Hour, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := parallelLab(t, 1)
			p, history := l.producer(t), l.sendNumbered(t, "history", 10)
			l.settle(t, len(history))
			box := l.consume(t, append(goclient.Broadcasting(t), consumer.WithConsumeFromWhere(tc.where),
				consumer.WithConsumeTimestamp(time.Now().Add(tc.stamp).UTC().Format(layout)))...)
			if tc.history {
				box.wantOnce(t, history...)
				return
			}
			// The start is taken in the background: new messages are sent until one comes.
			sent := 0
			suite.Eventually(t, limit, "a new message arrives", func() bool {
				goclient.Send(t, p, l.message("new %d", sent))
				sent++
				return len(box.all()) > 0
			})
			// The client may panic if it stops while a message arrives.
			suite.Eventually(t, limit, "the last one arrives", func() bool { return box.counts()[fmt.Sprint("new ", sent-1)] > 0 })
			for body := range box.counts() {
				assert.False(t, strings.HasPrefix(body, "history"), "%q arrived", body)
			}
		})
	}
}

// TestNextMember_GoesOnWhereTheLastOneCommitted hands over from one member to
// the next without repetition.
func TestNextMember_GoesOnWhereTheLastOneCommitted(t *testing.T) {
	l := parallelLab(t, 2)
	const each = 10
	for round := range 3 {
		want := l.sendNumbered(t, fmt.Sprintf("round %d", round), each)
		box := l.consume(t)
		box.wantOnce(t, want...)
		l.committed(t, each*(round+1))
		box.close(t)
	}
}

// TestPushWithSQL_GetsWhatTheExpressionTakes of what was stored before and of what arrives.
func TestPushWithSQL_GetsWhatTheExpressionTakes(t *testing.T) {
	l := parallelLab(t, 2)
	p := l.producer(t)
	var want []string
	sendAll := func(when string) {
		for i := range 12 {
			m := l.message("%s %d", when, i).WithTag("T")
			m.WithProperty("n", fmt.Sprint(i))
			if i%2 == 0 {
				m.WithProperty("color", "blue")
			}
			if i > 3 && i <= 8 && (i%2 == 0 || i == 5) {
				want = append(want, string(m.Body))
			}
			goclient.Send(t, p, m)
		}
	}
	sendAll("before")
	const expression = "n > 3 AND n <= 8 AND (color = 'blue' OR n IN ('5')) AND TAGS IS NOT NULL"
	box := l.push(t, newInbox(), consumer.MessageSelector{Type: consumer.SQL92, Expression: expression})
	box.wait(t, len(want))
	sendAll("while it waits")
	box.wantOnce(t, want...)
	l.committed(t, 24)
}

// TestAssignedQueues_AreReadFromAnywhere: a pull consumer that names its queues reads from the place it
// seeks, finds places by time, and keeps its offsets on the broker.
func TestAssignedQueues_AreReadFromAnywhere(t *testing.T) {
	l := parallelLab(t, 1)
	all := l.sendNumbered(t, "seek", 20)
	l.settle(t, len(all))
	c := l.pullConsumer(t)
	queue := &primitive.MessageQueue{Topic: l.topic, BrokerName: "broker-a", QueueId: 0}
	require.NoError(t, c.Assign(l.topic, []*primitive.MessageQueue{queue}))
	require.NoError(t, c.Start())
	t.Cleanup(func() { _ = c.Shutdown() })

	assert.EqualSlices(t, poll(t, c, len(all)), all, "polled")
	c.SeekOffset(queue, 15)
	assert.EqualSlices(t, poll(t, c, 5), all[15:], "polled behind a seek to 15")
	for at, want := range map[int64]int64{1: 0, time.Now().Add(time.Hour).UnixMilli(): int64(len(all))} {
		assert.Equal(t, require.Value(c.OffsetForTimestamp(queue, at))(t), want, "offset at %d", at)
	}
	require.NoError(t, c.UpdateOffset(queue, 7))
	require.NoError(t, c.PersistOffset(t.Context(), l.topic))
	l.committed(t, 7)
}

// pullConsumer makes a pull consumer of the lab's group, which the caller starts.
func (l *lab) pullConsumer(t *testing.T) rocketmq.PullConsumer {
	return require.Value(rocketmq.NewPullConsumer(
		consumer.WithNameServer(l.nameServer()), consumer.WithGroupName(l.group),
		consumer.WithInstance(goclient.InstanceName()), consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset)))(t)
}

// poll takes n messages and acknowledges them.
func poll(t *testing.T, c rocketmq.PullConsumer, n int) (bodies []string) {
	t.Helper()
	for end := time.Now().Add(limit); len(bodies) < n; {
		require.False(t, time.Now().After(end), "polled %q, want %d messages", bodies, n)
		request, err := c.Poll(t.Context(), wire.Timeout)
		if consumer.IsNoNewMsgError(err) {
			continue
		}
		require.NoError(t, err)
		for _, m := range request.GetMsgList() {
			bodies = append(bodies, string(m.Body))
		}
		c.ACK(t.Context(), request, consumer.ConsumeSuccess)
	}
	return bodies
}
