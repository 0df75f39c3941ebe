package proxy_test

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/sirupsen/logrus"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

func TestMain(m *testing.M) {
	fixture.CollectRarely()
	goleak.VerifyTestMain(m, goleak.IgnoreCurrent())
}

// The topic and the group of all tests.
var (
	topic = &v2.Resource{Name: "T"}
	group = &v2.Resource{Name: "G"}
)

// lab is a broker on a virtual clock and a proxy, in one instance or in two.
type lab struct {
	testing.TB
	broker, proxy *wheelmq.Instance
	settings      []string
}

func newLab(tb testing.TB, settings ...string) *lab {
	l := &lab{TB: tb, settings: settings}
	l.broker = l.start(wheelmq.Config{Test: &wheelmq.TestConfig{Memory: true, VirtualClock: true}})
	l.proxy = l.broker
	return l
}

// both runs a test with the proxy in the broker's process and with a proxy alone.
func both(t *testing.T, test func(*lab), settings ...string) {
	t.Parallel()
	t.Run("local", func(t *testing.T) { test(newLab(t, settings...)) })
	t.Run("remote", func(t *testing.T) { test(newLab(t, settings...).anotherProxy()) })
}

func (l *lab) anotherProxy() *lab {
	other := *l
	other.proxy = l.start(wheelmq.Config{WithoutBroker: true, WithoutNameServer: true},
		"grpcPort=-1", "namesrvAddr="+l.broker.NameServerAddr())
	return &other
}

func (l *lab) start(c wheelmq.Config, more ...string) *wheelmq.Instance {
	log := logrus.New()
	log.SetLevel(logrus.ErrorLevel)
	c.Config, c.Log = config.Default(), log
	c.BindAddress, c.ListenPort, c.NamesrvListenPort, c.HTTPPort, c.StorePathRootDir = "127.0.0.1", 0, 0, 0, l.TempDir()
	c.DiskSpaceCleanForciblyRatio, c.DiskSpaceWarningLevelRatio = 100, 100 // the machine's disk may be nearly full
	c.GRPCMinLongPollingMillis, c.GRPCMaxLongPollingMillis, c.GRPCShutdownTimeSeconds = 0, time.Hour.Milliseconds(), 0
	for _, setting := range append(more, l.settings...) {
		require.Equal(l, require.Value(c.Set(setting))(l), "")
	}
	instance := require.Value(wheelmq.Start(l.Context(), c))(l)
	l.Cleanup(func() { require.NoError(l, instance.Close(context.Background())) })
	return instance
}

func (l *lab) contains(text, want string) {
	l.Helper()
	require.Contains(l, text, want)
}

func (l *lab) status(response interface{ GetStatus() *v2.Status }, want v2.Code) {
	l.Helper()
	require.Equal(l, response.GetStatus().GetCode(), want, response.GetStatus())
}

// admin sends the broker a remoting request.
func (l *lab) admin(code int32, header remoting.Header, body string) (*remoting.Command, error) {
	conn := require.Value(client.Dial(l.Context(), l.broker.BrokerAddr()))(l)
	defer conn.Close()
	return conn.Call(l.Context(), code, headers.Of(header), []byte(body))
}

func (l *lab) createTopic(kind string, queues int32) *lab {
	require.Value(l.admin(remoting.UpdateAndCreateTopic, &remoting.CreateTopicRequest{
		Topic: "T", DefaultTopic: "TBW102", ReadQueueNums: queues, WriteQueueNums: queues, Perm: 6, TopicFilterType: "SINGLE_TAG",
		Attributes: "+message.type=" + kind,
	}, ""))(l)
	return l
}

const (
	ordered   = `"consumeMessageOrderly":true`
	unordered = `"consumeMessageOrderly":false`
)

func (l *lab) createGroup(members string) {
	require.Value(l.admin(remoting.UpdateAndCreateSubscriptionGroup, nil, `{"groupName":"G",`+members+`}`))(l)
}

func (l *lab) advance(d time.Duration) {
	require.Value(l.broker.Control().AdvanceWithoutWaiting(l.Context(), d))(l)
}

func (l *lab) metrics() string {
	response := require.Value(http.Get("http://" + l.proxy.HTTPAddr() + "/metrics"))(l)
	defer response.Body.Close()
	return string(require.Value(io.ReadAll(response.Body))(l))
}

func (l *lab) awaitMetric(line string) {
	l.Helper()
	await.Until(l, line, func() bool { return strings.Contains(l.metrics(), "\nwheelmq_grpc_"+line+"\n") })
}

// awaitPolls waits until the broker holds n pops.
func (l *lab) awaitPolls(n string) {
	l.Helper()
	await.Until(l, n+" polls", func() bool {
		request := &remoting.PollingInfoRequest{ConsumerGroup: []byte("G"), Topic: []byte("T"), QueueID: -1}
		polls, _ := require.Value(l.admin(remoting.PollingInfo, request, ""))(l).Ext.Get("pollingNum")
		return string(polls) == n
	})
}

// user is a client made of the bare stubs.
type user struct {
	*lab
	v2.MessagingServiceClient
	conn *grpc.ClientConn
	id   string
	ctx  context.Context
}

func (l *lab) connect(options ...grpc.DialOption) *user {
	conn := require.Value(grpc.NewClient("passthrough:///"+l.proxy.GRPCAddr(),
		append(options, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())...))(l)
	ctx, cancel := await.Context()
	l.Cleanup(func() {
		cancel()
		_ = conn.Close()
	})
	u := &user{lab: l, MessagingServiceClient: v2.NewMessagingServiceClient(conn), conn: conn, id: rand.Text()}
	u.ctx = metadata.AppendToOutgoingContext(ctx, "x-mq-client-id", u.id, "x-mq-language", "RUST", "x-mq-client-version", "5.1.0")
	return u
}

// within returns the same client with another deadline.
func (u *user) within(d time.Duration) (*user, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(u.ctx, d)
	same := *u
	same.ctx = ctx
	return &same, cancel
}

// declare opens a telemetry stream and returns it with the server's settings.
func (u *user) declare(kind v2.ClientType) (v2.MessagingService_TelemetryClient, *v2.Settings) {
	settings := &v2.Settings{ClientType: &kind, PubSub: &v2.Settings_Publishing{Publishing: &v2.Publishing{Topics: []*v2.Resource{topic}}}}
	if kind != v2.ClientType_PRODUCER {
		entries := []*v2.SubscriptionEntry{{Topic: topic}}
		settings.PubSub = &v2.Settings_Subscription{Subscription: &v2.Subscription{Group: group, Subscriptions: entries}}
	}
	stream := require.Value(u.Telemetry(u.ctx))(u)
	require.NoError(u, stream.Send(&v2.TelemetryCommand{Command: &v2.TelemetryCommand_Settings{Settings: settings}}))
	return stream, require.Value(stream.Recv())(u).GetSettings()
}

func newMessage(body string, sys *v2.SystemProperties) *v2.Message {
	if sys == nil {
		sys = new(v2.SystemProperties)
	}
	sys.MessageId = rand.Text()
	return &v2.Message{Topic: topic, Body: []byte(body), SystemProperties: sys}
}

func (u *user) trySend(messages ...*v2.Message) *v2.SendMessageResponse {
	return require.Value(u.SendMessage(u.ctx, &v2.SendMessageRequest{Messages: messages}))(u)
}

func (u *user) send(body string, sys *v2.SystemProperties) *v2.SendResultEntry {
	u.Helper()
	return u.sendOnce(newMessage(body, sys))[0]
}

// batch is the result of a receive or a pull.
type batch struct {
	status   *v2.Status
	messages []*v2.Message
}

func (b batch) GetStatus() *v2.Status { return b.status }

type frame interface {
	GetStatus() *v2.Status
	GetMessage() *v2.Message
}

func drain[F frame](t require.T, recv func() (F, error)) (b batch, last F) {
	for {
		f, err := recv()
		if errors.Is(err, io.EOF) {
			return b, last
		}
		require.NoError(t, err)
		last = f
		if f.GetStatus() != nil {
			b.status = f.GetStatus()
		} else if f.GetMessage() != nil {
			b.messages = append(b.messages, f.GetMessage())
		}
	}
}

type option func(*v2.ReceiveMessageRequest)

func autoRenew(r *v2.ReceiveMessageRequest) { r.AutoRenew = true }
func noWait(r *v2.ReceiveMessageRequest)    { r.LongPollingTimeout = durationpb.New(0) }

// poll starts a receive and returns the function that reads its result.
func (u *user) poll(options ...option) func() batch {
	request := &v2.ReceiveMessageRequest{
		Group: group, MessageQueue: &v2.MessageQueue{Topic: topic}, BatchSize: 32,
		InvisibleDuration: durationpb.New(time.Hour), LongPollingTimeout: durationpb.New(time.Hour),
	}
	for _, apply := range options {
		apply(request)
	}
	stream := require.Value(u.ReceiveMessage(u.ctx, request))(u)
	return func() batch {
		b, _ := drain(u, stream.Recv)
		return b
	}
}

// receiveOne expects exactly one message at the given attempt and returns its handle.
func (u *user) receiveOne(attempt int32, options ...option) string {
	u.Helper()
	b := u.poll(options...)()
	u.status(b, v2.Code_OK)
	require.Equal(u, len(b.messages), 1)
	require.Equal(u, b.messages[0].SystemProperties.GetDeliveryAttempt(), attempt)
	return b.messages[0].SystemProperties.GetReceiptHandle()
}

// nothingAfter expects no message when the clock has advanced by d.
func (u *user) nothingAfter(d time.Duration) {
	u.Helper()
	u.advance(d)
	u.status(u.poll(noWait)(), v2.Code_MESSAGE_NOT_FOUND)
}

func (u *user) ack(handles ...string) *v2.AckMessageResponse {
	request := &v2.AckMessageRequest{Group: group, Topic: topic}
	for _, handle := range handles {
		request.Entries = append(request.Entries, &v2.AckMessageEntry{ReceiptHandle: handle})
	}
	return require.Value(u.AckMessage(u.ctx, request))(u)
}

func (u *user) change(handle string, d time.Duration) *v2.ChangeInvisibleDurationResponse {
	return require.Value(u.ChangeInvisibleDuration(u.ctx, &v2.ChangeInvisibleDurationRequest{
		Group: group, Topic: topic, ReceiptHandle: handle, InvisibleDuration: durationpb.New(d),
	}))(u)
}

func (u *user) forward(to *v2.Resource, handle, messageID string) *v2.ForwardMessageToDeadLetterQueueResponse {
	request := &v2.ForwardMessageToDeadLetterQueueRequest{Group: group, Topic: to, ReceiptHandle: handle, MessageId: messageID}
	return require.Value(u.ForwardMessageToDeadLetterQueue(u.ctx, request))(u)
}

func (u *user) route(endpoints *v2.Endpoints) *v2.QueryRouteResponse {
	return require.Value(u.QueryRoute(u.ctx, &v2.QueryRouteRequest{Topic: topic, Endpoints: endpoints}))(u)
}

func parallelLab(t *testing.T, settings ...string) *lab {
	t.Parallel()
	return newLab(t, settings...)
}

func bothConnected(t *testing.T, test func(*lab, *user), settings ...string) {
	both(t, func(l *lab) { test(l, l.connect()) }, settings...)
}
