// Package bare calls RocketMQ's gRPC service without a client library, so that a test controls every
// request. Transport errors fail the test; statuses are returned.
package bare

import (
	"context"
	"crypto/rand"
	"io"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// lifetime is the deadline of all calls of a client. Only a failing test reaches it.
const lifetime = 5 * time.Minute

// Client is one client id on a connection.
type Client struct {
	v2.MessagingServiceClient
	Conn *grpc.ClientConn
	ID   string
	// Context carries the client's metadata.
	Context context.Context

	tb testing.TB
}

// Dial returns a client with its own connection. Calls wait until the server listens.
func Dial(tb testing.TB, addr string) *Client {
	tb.Helper()
	conn, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithNoProxy(), grpc.WithDefaultCallOptions(grpc.WaitForReady(true)),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: time.Millisecond, Multiplier: 1.05, MaxDelay: time.Second},
			MinConnectTimeout: lifetime,
		}))
	require.NoError(tb, err)
	tb.Cleanup(func() { _ = conn.Close() })
	return New(tb, conn)
}

// New returns a client with a new id on an existing connection.
func New(tb testing.TB, conn *grpc.ClientConn) *Client {
	c := &Client{MessagingServiceClient: v2.NewMessagingServiceClient(conn), Conn: conn, ID: "bare@" + rand.Text(), tb: tb}
	ctx, cancel := context.WithTimeout(tb.Context(), lifetime)
	tb.Cleanup(cancel)
	c.Context = metadata.AppendToOutgoingContext(ctx,
		"x-mq-client-id", c.ID, "x-mq-language", "GO", "x-mq-client-version", "5.1.4")
	return c
}

// Call makes a unary call of c, such as c.QueryRoute.
func Call[Req, Resp any](c *Client, rpc func(context.Context, Req, ...grpc.CallOption) (Resp, error), req Req) Resp {
	c.tb.Helper()
	return require.Value(rpc(c.Context, req))(c.tb)
}

// Want fails the test unless a status has the code.
func (c *Client) Want(code v2.Code, status *v2.Status) {
	c.tb.Helper()
	require.Equal(c.tb, status.GetCode(), code, status)
}

// Name returns the resource for a topic or a group.
func Name(name string) *v2.Resource { return &v2.Resource{Name: name} }

// Message returns a normal message with a new id.
func Message(topic, body string) *v2.Message {
	return &v2.Message{Topic: Name(topic), Body: []byte(body), SystemProperties: &v2.SystemProperties{
		MessageId: rand.Text(), BodyEncoding: v2.Encoding_IDENTITY, BornTimestamp: timestamppb.Now(),
	}}
}

// Delayed returns a message that is due at a time.
func Delayed(topic string, due time.Time) *v2.Message {
	m := Message(topic, "delayed")
	m.SystemProperties.DeliveryTimestamp = timestamppb.New(due)
	return m
}

// Send sends messages in one request.
func (c *Client) Send(messages ...*v2.Message) *v2.Status {
	c.tb.Helper()
	return Call(c, c.SendMessage, &v2.SendMessageRequest{Messages: messages}).Status
}

// MustSend sends messages that the server must accept.
func (c *Client) MustSend(messages ...*v2.Message) {
	c.tb.Helper()
	c.Want(v2.Code_OK, c.Send(messages...))
}

// Poll returns a request for up to 32 messages, invisible for a minute.
func Poll(group, topic string, wait time.Duration) *v2.ReceiveMessageRequest {
	return &v2.ReceiveMessageRequest{
		Group: Name(group), MessageQueue: &v2.MessageQueue{Topic: Name(topic), Broker: &v2.Broker{Name: "broker-a"}},
		BatchSize: 32, InvisibleDuration: durationpb.New(time.Minute), LongPollingTimeout: durationpb.New(wait),
	}
}

// Receive returns the messages of one poll. Any status but OK and MESSAGE_NOT_FOUND fails the test.
func (c *Client) Receive(req *v2.ReceiveMessageRequest) (messages []*v2.Message) {
	c.tb.Helper()
	stream := Call(c, c.ReceiveMessage, req)
	for {
		frame, err := stream.Recv()
		if err == io.EOF {
			return messages
		}
		require.NoError(c.tb, err)
		if m := frame.GetMessage(); m != nil {
			messages = append(messages, m)
		} else if status := frame.GetStatus(); status != nil && status.Code != v2.Code_MESSAGE_NOT_FOUND {
			c.Want(v2.Code_OK, status)
		}
	}
}

// Ack acknowledges a received message, which must succeed.
func (c *Client) Ack(group string, m *v2.Message) {
	c.tb.Helper()
	entry := &v2.AckMessageEntry{MessageId: m.SystemProperties.MessageId, ReceiptHandle: m.SystemProperties.GetReceiptHandle()}
	req := &v2.AckMessageRequest{Group: Name(group), Topic: m.Topic, Entries: []*v2.AckMessageEntry{entry}}
	c.Want(v2.Code_OK, Call(c, c.AckMessage, req).Status)
}

// Producer returns the settings of a producer.
func Producer(topics ...*v2.Resource) *v2.Settings {
	return &v2.Settings{
		ClientType: v2.ClientType_PRODUCER.Enum(), PubSub: &v2.Settings_Publishing{Publishing: &v2.Publishing{Topics: topics}},
	}
}

// Consumer returns the settings of a push consumer of all messages of a topic.
func Consumer(group, topic string) *v2.Settings {
	all := &v2.SubscriptionEntry{Topic: Name(topic), Expression: &v2.FilterExpression{Type: v2.FilterType_TAG, Expression: "*"}}
	return &v2.Settings{ClientType: v2.ClientType_PUSH_CONSUMER.Enum(), PubSub: &v2.Settings_Subscription{
		Subscription: &v2.Subscription{Group: Name(group), Subscriptions: []*v2.SubscriptionEntry{all}},
	}}
}

// Announce opens a telemetry stream, sends settings and returns the server's.
func (c *Client) Announce(settings *v2.Settings) (v2.MessagingService_TelemetryClient, *v2.Settings) {
	c.tb.Helper()
	stream := require.Value(c.Telemetry(c.Context))(c.tb)
	require.NoError(c.tb, stream.Send(&v2.TelemetryCommand{Command: &v2.TelemetryCommand_Settings{Settings: settings}}))
	reply := require.Value(stream.Recv())(c.tb)
	c.Want(v2.Code_OK, reply.Status)
	return stream, reply.GetSettings()
}
