package console_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/test/goclient"
)

// A shop is a server with a virtual clock, and a tab on its console.
type shop struct {
	*tab
	mq      *wheelmq.Instance
	control *control.Control
	admin   *admin.Client
}

var opening = time.Date(2030, 3, 4, 9, 0, 0, 0, time.UTC)

// startServer starts a server with the lines of a shop.conf.
func startServer(t *testing.T, cfg wheelmq.Config, settings ...string) *wheelmq.Instance {
	cfg.Config, cfg.Log = config.Default(), testlog.Quiet()
	cfg.ListenPort, cfg.NamesrvListenPort, cfg.HTTPPort, cfg.BindAddress = 0, 0, 0, "127.0.0.1"
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		require.Value(cfg.SetFrom("shop.conf", key, value))(t)
	}
	mq := require.Value(wheelmq.Start(t.Context(), cfg))(t)
	t.Cleanup(func() { require.NoError(t, mq.Close(context.Background())) })
	return mq
}

func newShop(t *testing.T, token string) *shop {
	test := &wheelmq.TestConfig{Memory: true, API: true, VirtualClock: true, VirtualStart: opening}
	mq := startServer(t, wheelmq.Config{AdminToken: token, Test: test}, "brokerName=broker-a")
	operator := admin.New(admin.Options{NameServers: []string{mq.NameServerAddr()}, Timeout: patience})
	t.Cleanup(func() { require.NoError(t, operator.Close()) })
	return &shop{newTab(t, "http://"+mq.HTTPAddr()+"/console/"), mq, mq.Control(), operator}
}

func order(n int) control.Produce {
	return control.Produce{
		Keys: fmt.Sprint("order-", 48200+n), Tags: []string{"web", "app", "store"}[n%3],
		Body:       fmt.Appendf(nil, `{"order":%d,"customer":"c-%d","total":%d.90,"currency":"EUR"}`, 48200+n, 100+n*37%900, 19+n%80),
		Properties: map[string]string{"region": "eu"},
	}
}

// send stores a message with more properties, each "name=value".
func (s *shop) send(topic string, p control.Produce, properties ...string) control.Produced {
	s.t.Helper()
	p.Topic, p.Properties = topic, maps.Clone(p.Properties)
	for _, property := range properties {
		name, value, _ := strings.Cut(property, "=")
		p.Properties[name] = value
	}
	return require.Value(s.control.Produce(s.t.Context(), p))(s.t)
}

func after(d time.Duration) string { return fmt.Sprint("TIMER_DELAY_MS=", d.Milliseconds()) }

func (s *shop) advance(d time.Duration) {
	require.Value(s.control.AdvanceWithoutWaiting(s.t.Context(), d))(s.t)
}

// call sends "name=value" fields to the broker.
func (s *shop) call(code int32, fields string, args ...any) {
	s.t.Helper()
	var ext remoting.ExtWriter
	for field := range strings.FieldsSeq(fmt.Sprintf(fields, args...)) {
		name, value, _ := strings.Cut(field, "=")
		ext.String(name, value)
	}
	reply := require.Value(s.control.Broker().Call(s.t.Context(), code, &ext, nil))(s.t)
	require.Equal(s.t, reply.Code, remoting.Success, reply.Remark)
}

// kill makes n dead letters of the group billing.
func (s *shop) kill(p control.Produce, n int) {
	for range n {
		_, offset, err := message.ParseOffsetID(s.send("invoices", p).OffsetMsgID)
		require.NoError(s.t, err)
		s.call(remoting.ConsumerSendMsgBack, "group=billing delayLevel=-1 offset=%d", offset)
	}
	require.NoError(s.t, s.admin.ResetOffsets(s.t.Context(), "billing", "invoices", admin.ToEnd))
}

// park lets n messages come due for the deleted topic coupons.
func (s *shop) park(p control.Produce, n int) {
	for range n {
		s.send("coupons", p, after(time.Second))
	}
	require.NoError(s.t, s.admin.DeleteTopic(s.t.Context(), "coupons"))
	s.advance(time.Second)
}

// trade schedules waves of messages, and lets the first quarter of an hour pass.
func (s *shop) trade() {
	random := rand.New(rand.NewPCG(1, 2))
	for _, wave := range []struct {
		topic        string
		messages     int
		peak, spread float64 // minutes
	}{
		{"order-timeouts", 5200, 28, 22}, {"cart-reminders", 2600, 52, 13},
		{"payment-retries", 1100, 20, 7}, {"flash-sale", 520, 60, 1.6},
	} {
		for n := range wave.messages {
			if minutes := wave.peak + wave.spread*random.NormFloat64(); minutes > 0.1 {
				s.send(wave.topic, order(n), after(time.Duration(minutes*60)*time.Second))
			}
		}
	}
	s.advance(15 * time.Minute)
}

// stock puts a message into every state. It returns the ID of one that waits and was moved.
func (s *shop) stock(p control.Produce) string {
	id := s.send("orders", p, after(time.Hour)).MsgID
	s.park(p, 1)
	s.kill(p, 3)
	s.send("orders", p)
	s.send("orders", p, "TRAN_MSG=true", "PGROUP="+p.Tags)
	s.send("reports", p, "WMQ_REPEAT=@every 90s", "WMQ_TIMER_KEY="+p.Keys)
	_, err := s.control.StartJob(s.t.Context(), control.Change{
		Action: bulk.Reschedule, AtMs: s.control.Broker().NowMillis() + 252_000,
		Selection: control.Selection{Topic: "orders", Properties: map[string]string{"KEYS": p.Keys}},
	}, "maria")
	require.NoError(s.t, err)
	require.Value(s.control.AddFault(fault.Rule{Topic: "refunds", Respond: remoting.SystemBusy, Remark: p.Keys}))(s.t)
	goclient.Consumer(s.t, s.mq.NameServerAddr(), "shipping", "orders", goclient.Succeeds,
		consumer.WithInstance(goclient.InstanceName()+p.Tags))
	return id
}

func (s *shop) holds(topic string, n int64) {
	s.t.Helper()
	await.Until(s.t, fmt.Sprint(n, " messages in ", topic), func() bool { return s.control.Stored(topic) == n })
}

// waits checks the due times of all pending messages, in minutes after the opening.
func (s *shop) waits(want ...int64) {
	s.t.Helper()
	pending := require.Value(s.control.Pending(s.t.Context()))(s.t)
	got := lists.Map(pending, func(p control.Pending) int64 { return (p.DueMs - opening.UnixMilli()) / 60_000 })
	require.EqualSlices(s.t, got, want, "messages are due after %v minutes, want %v", got, want)
}
