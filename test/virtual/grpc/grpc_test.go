package grpc

import (
	"log"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	rocketmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/wheelmqtest"
)

const topic, group = "orders", "billing"

var patience = await.Patience

func TestMain(m *testing.M) {
	logs, err := os.MkdirTemp("", "wheelmq-client-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(logs)
	os.Setenv(rocketmq.CLIENT_LOG_ROOT, logs)
	rocketmq.ResetLogger()
	rocketmq.EnableSsl = false
	m.Run()
}

// lab is a server on a virtual clock with a producer and a push consumer.
type lab struct {
	*wheelmqtest.Broker
	t        *testing.T
	producer rocketmq.Producer
	got      chan *rocketmq.MessageView
}

func newLab(t *testing.T, result rocketmq.ConsumerResult) *lab {
	l := &lab{t: t, got: make(chan *rocketmq.MessageView, 100)}
	// A consumer that stops waits for its polls, so they are short.
	l.Broker = wheelmqtest.Start(t, wheelmqtest.VirtualClock(), wheelmqtest.TypedTopic(topic, 1, "MIXED"),
		wheelmqtest.Set("enableMixedMessageType=true"),
		wheelmqtest.Set("grpcClientConsumerMinLongPollingTimeoutMillis=200"),
		wheelmqtest.Set("grpcClientConsumerMaxLongPollingTimeoutMillis=200"))
	config := &rocketmq.Config{Endpoint: l.GRPCAddr(), ConsumerGroup: group, Credentials: &credentials.SessionCredentials{}}
	listener := &rocketmq.FuncMessageListener{Consume: func(m *rocketmq.MessageView) rocketmq.ConsumerResult {
		l.got <- m
		return result
	}}
	l.start(rocketmq.NewPushConsumer(config, rocketmq.WithPushMessageListener(listener),
		rocketmq.WithPushSubscriptionExpressions(map[string]*rocketmq.FilterExpression{topic: rocketmq.SUB_ALL})))
	var err error
	l.producer, err = rocketmq.NewProducer(config, rocketmq.WithTopics(topic))
	l.start(l.producer, err)
	l.exchange(wheelmqtest.PopMessage, "")
	began := time.Now()
	t.Cleanup(func() { t.Logf("took %v", time.Since(began).Round(time.Millisecond)) })
	return l
}

type client interface {
	SetRequestTimeout(time.Duration)
	Start() error
	GracefulStop() error
}

func (l *lab) start(c client, err error) {
	require.NoError(l.t, err)
	c.SetRequestTimeout(patience)
	require.NoError(l.t, c.Start())
	l.t.Cleanup(func() {
		c.SetRequestTimeout(time.Millisecond) // a stopping push consumer waits this long
		_ = c.GracefulStop()
	})
}

func (l *lab) send(delay time.Duration) error {
	m := &rocketmq.Message{Topic: topic, Body: []byte("no 1")}
	if delay > 0 {
		m.SetDelayTimestamp(time.Now().Add(delay))
	}
	_, err := l.producer.Send(l.t.Context(), m)
	return err
}

// exchange waits for a row of the exchange table whose result contains a text.
func (l *lab) exchange(code int32, result string) (row wheelmqtest.Exchange) {
	l.t.Helper()
	suite.Eventually(l.t, patience, "an exchange with "+result, func() bool {
		return slices.ContainsFunc(l.Exchanges(), func(e wheelmqtest.Exchange) bool {
			row = e
			return e.Code == code && strings.Contains(e.Result, result)
		})
	})
	return row
}

// The second round sends when the virtual clock is days ahead of the client's.
func TestTwoHourDelay(t *testing.T) {
	t.Parallel()
	l := newLab(t, rocketmq.SUCCESS)
	for round := range 2 {
		require.NoError(l.t, l.send(2*time.Hour))
		l.Advance(2*time.Hour - patience)
		require.Equal(t, len(l.Messages(topic)), round, "messages before the due time")
		l.Advance(patience)
		l.WaitConsumed(group, round+1, patience)
		l.Advance(100 * time.Hour)
	}
}

func TestSixteenRetries(t *testing.T) {
	t.Parallel()
	l := newLab(t, rocketmq.FAILURE)
	start := l.Now()
	require.NoError(l.t, l.send(0))
	l.AdvanceUntil(func() bool { return len(l.DLQ(group)) == 1 }, 5*time.Hour)
	require.Equal(t, len(l.got), 17, "attempts")
	for want := range int32(17) {
		assert.Equal(t, (<-l.got).GetDeliveryAttempt(), want+1, "attempt")
	}
	// The client waits after each of the 17 attempts: 1, 5, 10, 30 s, 1 to 10, 20, 30 min, 1 h.
	got, want := l.Now().Sub(start).Truncate(time.Second), 2*time.Hour+45*time.Minute+46*time.Second
	assert.Equal(t, got, want, "a dead letter after")
}

func TestLostReply(t *testing.T) {
	t.Parallel()
	l := newLab(t, rocketmq.SUCCESS)
	l.producer.SetRequestTimeout(await.Scaled(5 * time.Second))
	lost := l.Fault(wheelmqtest.Rule{Code: wheelmqtest.SendMessage, Topic: topic, DropReply: true, Count: 1})
	require.NoError(l.t, l.send(0))
	l.WaitConsumed(group, 2, patience)
	first, second := <-l.got, <-l.got
	assert.Equal(t, first.GetMessageId(), second.GetMessageId())
	row := l.exchange(wheelmqtest.SendMessageV2, "dropped")
	assert.Equal(t, row.Fault, lost.ID(), "the exchange table shows %+v", row)
}

func TestFaults(t *testing.T) {
	t.Parallel()
	l := newLab(t, rocketmq.SUCCESS)
	for i, c := range []struct {
		rule wheelmqtest.Rule
		want string // in the error; empty if the send succeeds
	}{
		{wheelmqtest.Rule{Code: wheelmqtest.SendMessage, Respond: wheelmqtest.SystemBusy}, "TOO_MANY_REQUESTS"},
		{wheelmqtest.Rule{DiskFull: true}, "full"},
		{wheelmqtest.Rule{Code: wheelmqtest.SendMessage, Delay: time.Millisecond}, ""},
		{wheelmqtest.Rule{Code: wheelmqtest.SendMessage, CloseConn: true}, "Unavailable"},
	} {
		f := l.Fault(c.rule)
		if err := l.send(0); f.Hits() == 0 || (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("rule %d: %d hits and error %v, want %q", i, f.Hits(), err, c.want)
		}
		f.Remove()
	}
}

func TestExchangeTable(t *testing.T) {
	t.Parallel()
	l := newLab(t, rocketmq.SUCCESS)
	require.NoError(l.t, l.send(0))
	ack := l.exchange(wheelmqtest.AckMessage, "SUCCESS")
	if ack.Topic != topic || ack.Group != group || ack.Offset != "0" || !strings.HasSuffix(ack.Client, "(gRPC)") {
		t.Errorf("the acknowledgement is %+v", ack)
	}
	l.exchange(wheelmqtest.PopMessage, "×") // empty polls share a row
}

func TestClientsOutliveTheServer(t *testing.T) {
	t.Parallel()
	l := newLab(t, rocketmq.SUCCESS)
	for _, interrupt := range []func(){l.Restart, l.Kill, l.Reset} {
		interrupt()
		suite.Eventually(t, patience, "the producer reconnects", func() bool { return l.send(0) == nil })
		l.WaitConsumed(group, 1, patience)
	}
}

func TestRecurring_ReplacesAndSurvivesRetries(t *testing.T) {
	t.Parallel()
	l := newLab(t, rocketmq.FAILURE)
	delayed, series := &rocketmq.Message{Topic: topic, Body: []byte("old")}, &rocketmq.Message{Topic: topic, Body: []byte("new")}
	delayed.SetDelayTimestamp(time.Now().Add(time.Hour))
	series.AddProperty("WMQ_REPEAT", "@every 4h")
	series.AddProperty("WMQ_REPEAT_UNTIL", time.Now().Add(9*time.Hour).Format(time.RFC3339))
	l.Advance(100 * time.Hour)
	for _, m := range []*rocketmq.Message{delayed, series} {
		m.AddProperty("WMQ_TIMER_KEY", "report")
		require.Value(l.producer.Send(t.Context(), m))(l.t)
	}
	l.AdvanceUntil(func() bool { return len(l.DLQ(group)) == 2 }, 12*time.Hour)
	runs, pending := len(l.Messages(topic)), len(l.Pending())
	assert.True(t, runs == 2 && pending == 0, "%d runs and %d pending, want 2 and 0", runs, pending)
	if m := <-l.got; string(m.GetBody()) != "new" || m.GetProperties()["WMQ_TIMER_NAME"] != "report" {
		t.Errorf("got %q with %v", m.GetBody(), m.GetProperties())
	}
}

func TestAdvance_WaitsForCheckResponsesAndAcknowledgements(t *testing.T) {
	t.Parallel()
	l := newLab(t, rocketmq.SUCCESS)
	var checks atomic.Int32
	checker := &rocketmq.TransactionChecker{Check: func(*rocketmq.MessageView) rocketmq.TransactionResolution {
		time.Sleep(30 * time.Millisecond) // slower than a clock that does not wait
		if checks.Add(1) < 3 {
			return rocketmq.UNKNOWN
		}
		return rocketmq.COMMIT
	}}
	config := &rocketmq.Config{Endpoint: l.GRPCAddr(), Credentials: &credentials.SessionCredentials{}}
	p, err := rocketmq.NewProducer(config, rocketmq.WithTopics(topic), rocketmq.WithTransactionChecker(checker))
	l.start(p, err)
	require.Value(p.SendWithTransaction(t.Context(), &rocketmq.Message{Topic: topic, Body: []byte("paid")}, p.BeginTransaction()))(t)
	assert.Equal(t, l.Advance(31*time.Minute).Warning, "")
	assert.Equal(t, checks.Load(), 3, "checks")
	assert.Equal(t, len(l.got), 1, "deliveries")
}

func TestClear_RemovesRetries(t *testing.T) {
	t.Parallel()
	l := newLab(t, rocketmq.FAILURE)
	require.NoError(t, l.send(0))
	l.Advance(2 * time.Second)
	require.Equal(t, len(l.got), 2, "attempts before the clear")
	l.Clear()
	require.NoError(t, l.send(0))
	l.Advance(5 * time.Hour)
	assert.Equal(t, len(l.got), 2+17, "attempts")
	assert.Equal(t, len(l.DLQ(group)), 1, "dead letters")
}

func TestIdle_WaitsForRetries(t *testing.T) {
	t.Parallel()
	l := newLab(t, rocketmq.FAILURE)
	require.NoError(t, l.send(0))
	l.AdvanceUntil(func() bool { return require.Value(l.Control().Holds(control.Until{Idle: true}))(t) }, 5*time.Hour)
	assert.Equal(t, len(l.DLQ(group)), 1, "dead letters")
}
