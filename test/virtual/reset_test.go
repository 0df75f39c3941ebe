package virtual

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/wire"
	"github.com/wheelmq/wheelmq/wheelmqtest"
)

func TestReset_WithSeveralMembers(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	var members []*atomic.Int32
	for range 4 {
		members = append(members, l.slowConsumer(consumer.ConsumeSuccess))
	}
	shares := func() (list [4]int32) {
		l.produce(8)
		assert.Equal(t, l.Advance(0).Warning, "")
		for i, finished := range members {
			list[i] = finished.Swap(0)
		}
		return list
	}
	even := [4]int32{2, 2, 2, 2}
	await.Until(t, "the first rebalance", func() bool { return shares() == even })
	for range 2 {
		l.Reset()
		assert.Equal(t, shares(), even, "finished messages by member")
	}
}

// The Go client pauses a queue for 3 s after an error, and then pulls once more although it has released the queue meanwhile.
// That pull has the former offset, which the same number of messages reaches again.
func TestReset_WaitsForAListenerBeyondTheLastPullOfAReleasedQueue(t *testing.T) {
	t.Parallel()
	for name, lanes := range map[string][]string{"all are consumed": {"none"}, "the last are left out": {"none", "gray"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLab(t)
			var finished atomic.Int32
			l.push(func(m *primitive.MessageExt) consumer.ConsumeResult {
				if m.GetProperty("slow") == "true" {
					time.Sleep(time.Second)
				}
				finished.Add(1)
				return consumer.ConsumeSuccess
			})
			await.Until(t, "the consumer", func() bool { return len(l.inFlight().PushGroups()) == 1 })
			produce := func(slow string) {
				l.OpenLane(group, "gray")
				for _, lane := range lanes {
					for range 4 {
						l.Produce(wheelmqtest.ToProduce{Topic: topic, Body: []byte("order"), Properties: map[string]string{"slow": slow, "WMQ_LANE": lane}})
					}
				}
			}
			for range 2 { // in the second round, the loops that the first reset has paused begin the rejoin
				produce("false")
				l.WaitConsumed(group, 4, limit)
				time.Sleep(300 * time.Millisecond)
				l.Reset()
			}
			produce("true")
			assert.Equal(t, l.Advance(0).Warning, "")
			assert.Equal(t, finished.Load(), 12, "finished messages")
		})
	}
}

func TestReset_OfOneOfTwoBrokerGroups(t *testing.T) {
	t.Parallel()
	a := newLab(t, wheelmqtest.Set("brokerName=a"))
	b := newLab(t, wheelmqtest.Set("brokerName=b"), wheelmqtest.Set("namesrvAddr="+a.NameServerAddr()))
	routes := wire.Dial(t, a.NameServerAddr())
	await.Until(t, "a route with both groups", func() bool { return len(routes.AwaitRoute(t, topic).Queues) == 2 })
	// A message of the other group stays in the listener. It would come again if the consumer released that queue too.
	blocked, unblock := context.WithCancel(t.Context())
	defer unblock()
	seen := a.push(func(m *primitive.MessageExt) consumer.ConsumeResult {
		if m.GetProperty("blocks") != "" {
			<-blocked.Done()
		}
		return consumer.ConsumeSuccess
	})
	a.produceWith("blocks", "true")
	b.produce(8)
	await.Until(t, "the first messages", func() bool { return seen.len() == 9 })
	b.Reset()
	b.produce(4)
	assert.Equal(t, b.Advance(0).Warning, "")
	unblock()
	assert.Equal(t, a.Advance(0).Warning, "")
	assert.Equal(t, seen.len(), 13, "deliveries")
}

func TestRestart_RefusesNoGRPCConnection(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	addr := l.GRPCAddr()
	// The failed start holds the server in the middle of its restart.
	l.produce(1)
	l.Fault(wheelmqtest.Rule{FsyncFails: true})
	require.Error(t, l.Control().Restart(t.Context()))
	conn := require.Value(net.Dial("tcp", addr))(t)
	defer conn.Close()
	l.Reset()
	require.NoError(t, conn.SetDeadline(time.Now().Add(limit)))
	require.Value(conn.Write([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")))(t)
	require.Value(conn.Read(make([]byte, 1)))(t)
}
