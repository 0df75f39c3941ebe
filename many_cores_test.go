package wheelmq_test

import (
	"context"
	"fmt"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

// TestManyCores_LoseNoWakeUpAndKeepOrder sends in rounds, and begins one only when every group has received the last. The long
// polls never time out and no later message wakes them, so a lost wake-up fails the test.
func TestManyCores_LoseNoWakeUpAndKeepOrder(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(32))
	// Under SYNC_FLUSH the group commit reports the arrivals, as it does for replicated sends.
	for _, flush := range []string{"ASYNC_FLUSH", "SYNC_FLUSH"} {
		t.Run(flush, func(t *testing.T) { runRounds(t, flush) })
	}
}

const (
	roundQueues   = 6
	roundMessages = 2 // for each queue; a third one matches no filter
)

func startWithManyLoops(t *testing.T, flush string) *wheelmq.Instance {
	c := config.Default()
	c.BindAddress, c.HTTPPort = "127.0.0.1", 0
	c.ListenPort, c.NamesrvListenPort = 0, 0
	c.FlushDiskType, c.SyncFlushTimeout = flush, await.Patience.Milliseconds()
	c.MappedFileSizeCommitLog = 8 << 20
	mq := require.Value(wheelmq.Start(t.Context(), wheelmq.Config{
		Config: c, Log: testlog.Quiet(), Test: &wheelmq.TestConfig{Memory: true}, EventLoops: 30,
	}))(t)
	t.Cleanup(func() { assert.NoError(t, mq.Close(context.Background())) })
	require.NoError(t, mq.Control().CreateTopic(t.Context(), "T", roundQueues))
	return mq
}

func runRounds(t *testing.T, flush string) {
	rounds := 400
	if testing.Short() {
		rounds = 30
	}
	mq := startWithManyLoops(t, flush)
	dial := func() *client.Conn {
		conn := require.Value(client.Dial(t.Context(), mq.BrokerAddr()))(t)
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	run := func(work func() error) {
		running.Go(func() {
			if err := work(); ctx.Err() == nil {
				assert.NoError(t, err)
			}
		})
	}

	const groups = 4
	received := make(chan delivery, groups*roundQueues*roundMessages*rounds)
	var producers []*client.Conn
	for queue := range int32(roundQueues) {
		producers = append(producers, dial())
		for kind, expression := range map[string]string{"TAG": "wanted", "SQL92": "TAGS = 'wanted'"} {
			c := &roundConsumer{conn: dial(), kind: kind, expression: expression, received: received}
			run(func() error { return c.pull(ctx, queue) })
			run(func() error { return c.pop(ctx) })
		}
	}
	seen := map[delivery]bool{}
	for round := range rounds {
		for queue, conn := range producers {
			run(func() error { return sendRound(ctx, conn, int32(queue), round) })
		}
		for range groups * roundQueues * roundMessages {
			d := await.Receive(t, fmt.Sprint("a delivery of round ", round), received)
			require.False(t, seen[d], "duplicate: %+v", d)
			seen[d] = true
			d.number--
			require.True(t, d.popped || d.number < 0 || seen[d], "overtaken: %+v", d)
		}
	}
}

type delivery struct {
	kind   string
	popped bool
	queue  int32
	number int
}

// sendRound sends a message that nobody wants, and then the numbered ones. Every third round ends with a timer.
func sendRound(ctx context.Context, conn *client.Conn, queue int32, round int) error {
	for i := -1; i < roundMessages; i++ {
		properties := []string{"TAGS", "wanted"}
		if i < 0 {
			properties[1] = "other"
		} else if i == roundMessages-1 && round%3 == 0 {
			properties = append(properties, "TIMER_DELAY_MS", "2")
		}
		_, err := conn.Call(ctx, remoting.SendMessageV2, headers.SendV2(&remoting.SendMessageRequest{
			Topic: []byte("T"), QueueID: queue, Properties: headers.Properties(properties...),
		}), fmt.Append(nil, round*roundMessages+i))
		if err != nil {
			return err
		}
	}
	return nil
}

type roundConsumer struct {
	conn             *client.Conn
	kind, expression string
	received         chan<- delivery
}

func (c *roundConsumer) pull(ctx context.Context, queue int32) error {
	for response := (remoting.PullMessageResponse{}); ; {
		reply, err := c.receive(ctx, remoting.PullMessage, &remoting.PullMessageRequest{
			ConsumerGroup: []byte("pull" + c.kind), Topic: []byte("T"), QueueID: queue, QueueOffset: response.NextBeginOffset,
			MaxMsgNums: 32, SysFlag: remoting.PullFlagSuspend | remoting.PullFlagSubscription, SuspendTimeoutMillis: time.Hour.Milliseconds(),
			ExpressionType: []byte(c.kind), Subscription: []byte(c.expression),
		})
		if err == nil {
			err = remoting.DecodeHeader(&reply.Ext, &response)
		}
		if err != nil {
			return err
		}
	}
}

func (c *roundConsumer) pop(ctx context.Context) (err error) {
	for err == nil {
		_, err = c.receive(ctx, remoting.PopMessage, &remoting.PopMessageRequest{
			ConsumerGroup: []byte("pop" + c.kind), Topic: []byte("T"), QueueID: -1, MaxMsgNums: 1, BornTime: time.Now().UnixMilli(),
			InvisibleTime: time.Hour.Milliseconds(), PollTime: time.Hour.Milliseconds(),
			ExpressionType: []byte(c.kind), Expression: []byte(c.expression),
		})
	}
	return err
}

func (c *roundConsumer) receive(ctx context.Context, code int32, request remoting.Header) (*remoting.Command, error) {
	reply, err := c.conn.Exchange(ctx, code, headers.Of(request), nil)
	if err != nil {
		return nil, err
	}
	// A read that has only passed unwanted messages may get an empty response at once.
	if reply.Code != remoting.Success && reply.Code != remoting.PullRetryImmediately && reply.Code != remoting.PollingTimeout {
		return nil, fmt.Errorf("request %d: code %d: %s", code, reply.Code, reply.Remark)
	}
	var v message.View
	for rest := reply.Body; len(rest) > 0; rest = rest[v.Size:] {
		if err := v.Parse(rest); err != nil {
			return nil, err
		}
		number, err := strconv.Atoi(string(v.Body))
		if err != nil {
			return nil, err
		}
		c.received <- delivery{kind: c.kind, popped: code == remoting.PopMessage, queue: v.QueueID, number: number}
	}
	return reply, nil
}
