package node_test

import (
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

var messagingMethods = new(v2.QueryRouteRequest).ProtoReflect().Descriptor().ParentFile().Services().Get(0).Methods()

func grpcHeaders(user, secret, date string) []string {
	mac := hmac.New(sha1.New, []byte(secret))
	mac.Write([]byte(date))
	return []string{"x-mq-date-time", date, "authorization",
		fmt.Sprintf("MQv2-HMAC-SHA1 Credential=%s//Rocketmq, SignedHeaders=x-mq-date-time, Signature=%X", user, mac.Sum(nil))}
}

func signedBy(user string) []string { return grpcHeaders(user, password, "20010101T000000Z") }

// rpc sends a request in protobuf's text format and returns the first status.
func (g guarded) rpc(method, text string, headers []string) *v2.Status {
	g.t.Helper()
	m := messagingMethods.ByName(protoreflect.Name(method))
	in, _ := protoregistry.GlobalTypes.FindMessageByName(m.Input().FullName())
	out, _ := protoregistry.GlobalTypes.FindMessageByName(m.Output().FullName())
	request, response := in.New().Interface(), out.New().Interface()
	require.NoError(g.t, prototext.Unmarshal([]byte(text), request))
	conn := require.Value(grpc.NewClient(g.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy()))(g.t)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(g.t.Context(), headers...), await.Patience)
	defer cancel()
	stream := require.Value(conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, "/apache.rocketmq.v2.MessagingService/"+method))(g.t)
	require.NoError(g.t, stream.SendMsg(request))
	require.NoError(g.t, stream.RecvMsg(response))
	return response.(interface{ GetStatus() *v2.Status }).GetStatus()
}

// wantRPC sends no client id, so a request that passes access control ends there. The refusal "" expects that.
func (g guarded) wantRPC(refusal, method, text string, headers []string) {
	g.t.Helper()
	want := v2.Code_UNAUTHORIZED
	if refusal == "" {
		want = v2.Code_CLIENT_ID_REQUIRED
	}
	if got := g.rpc(method, text, headers); got.Code != want || !strings.Contains(got.Message, refusal) {
		g.t.Errorf("%s {%s} with %q: got %v, want %v %s", method, text, headers, got, want, refusal)
	}
}

func (g guarded) startProxy(set ...string) guarded {
	return startGuarded(g.t, node.Config{WithoutBroker: true, WithoutNameServer: true},
		append([]string{"grpcPort=-1", "namesrvAddr=" + g.NameServerAddr()}, set...)...)
}

const onT, inG, onQueue = `topic{name:"T"}`, `group{name:"G"}`, `message_queue{topic{name:"T"}}`

func TestAccess_EveryRPCHasItsRule(t *testing.T) {
	const topic, group = "access Topic:T from 127.0.0.1,", "access Group:G from 127.0.0.1,"
	users := []string{"pub", "topic", "group", "sub"}
	produce, consume, member := []string{"", topic, topic, topic}, []string{group, group, topic, ""}, []string{group, group, "", ""}
	rows := []struct {
		methods, request string
		refusals         []string // by user
	}{
		{"QueryRoute", onT, []string{"", "", topic, ""}},
		{"SendMessage", `messages{topic{name:"RMQ_SYS_TRACE_TOPIC"}} messages{` + onT + "}", produce},
		{"EndTransaction RecallMessage", onT, produce},
		{"QueryAssignment AckMessage ChangeInvisibleDuration ForwardMessageToDeadLetterQueue SyncLiteSubscription", onT + inG, consume},
		{"ReceiveMessage PullMessage UpdateOffset GetOffset", onQueue + inG, consume},
		{"QueryOffset", onQueue, []string{topic, "", topic, ""}},
		{"Heartbeat NotifyClientTermination", inG, member},
		{"Heartbeat NotifyClientTermination Telemetry", "", []string{"", "", "", ""}},
		{"Telemetry", `settings{publishing{topics{name:"T"}}}`, produce},
		{"Telemetry", "settings{subscription{" + inG + "subscriptions{" + onT + "}}}", consume},
	}
	g := startGuarded(t, node.Config{}, protection...)
	g.addUser("pub", "Topic:T=Pub")
	g.addUser("topic", "Topic:T=Sub")
	g.addUser("group", "Group:G=Sub")
	g.addUser("sub", "Topic:T=Sub", "Group:G=Sub")
	alone := g.startProxy(protection...)
	await.Until(t, "the proxy's users", func() bool { return alone.Health().Parts["auth"].Reason == "" })
	covered := make(map[string]bool)
	for _, row := range rows {
		for method := range strings.FieldsSeq(row.methods) {
			covered[method] = true
			for _, port := range []guarded{g, alone} {
				port.wantRPC("username cannot be null.", method, row.request, nil)
				for i, user := range users {
					port.wantRPC(row.refusals[i], method, row.request, signedBy(user))
				}
			}
		}
	}
	assert.Equal(t, len(covered), messagingMethods.Len(), "RPCs with a row")
}

func TestAccess_GRPCSignatures(t *testing.T) {
	g := startGuarded(t, node.Config{}, append(slices.Clone(protection), "grpcSignatureWindowMillis=200000",
		"authenticationWhitelist=apache.rocketmq.v2.HeartbeatRequest")...)
	dated := func(offset time.Duration) []string {
		return grpcHeaders("root", password, time.Now().UTC().Add(offset).Format("20060102T150405Z"))
	}
	for refusal, all := range map[string][][]string{
		"":                          {dated(0), dated(5*time.Hour + 45*time.Minute), dated(-12 * time.Hour)},
		"grpcSignatureWindowMillis": {dated(-5 * time.Minute), dated(-24 * time.Hour), grpcHeaders("root", password, "yesterday")},
		"check signature failed.":   {grpcHeaders("root", "wrong", "1"), {"x-mq-date-time", "1", "authorization", "A Credential=root"}},
		"User:ghost is not found.":  {signedBy("ghost")},
		"username cannot be null.":  {{"x-mq-authorization-ak", "root"}},
		"datetime is null.":         {dated(0)[2:]},
		"header is incorrect.":      {{"x-mq-date-time", "1", "authorization", "A"}},
		"context error.":            {{"x-mq-date-time", "1", "authorization", "A Credential=root, Signature=xyz"}},
	} {
		for _, headers := range all {
			g.wantRPC(refusal, "QueryRoute", onT, headers)
		}
	}
	g.wantRPC("", "Heartbeat", "", nil)
	g.wantRPC("check signature failed.", "Heartbeat", inG, grpcHeaders("root", "wrong", "1"))
}

func TestAccess_ProxyLendsNoRights(t *testing.T) {
	g := startGuarded(t, node.Config{}, protection...)
	g.addUser("app", "Topic:T=Pub")
	sends := func(through guarded) bool { return through.sendByGRPC("app") == v2.Code_OK }
	alone := g.startProxy(protection...)
	await.Until(t, "sends through both ports", func() bool { return sends(g) && sends(alone) })
	inner := protection[3]
	for name, proxy := range map[string]guarded{
		"an open proxy":         g.startProxy(inner),
		"a proxy without users": g.startProxy(protection[0], protection[1], strings.Replace(inner, password, "wrong", 1)),
		"an open broker's port": startGuarded(t, node.Config{WithoutNameServer: true}, inner, "brokerName=b",
			"namesrvAddr="+g.NameServerAddr(), "autoCreateTopicEnable=false"),
	} {
		assert.False(t, sends(proxy), "%s reaches the protected broker", name)
	}
	g.want(0, "root", remoting.AuthDeleteUser, "username=app", "")
	await.Until(t, "the deletion at the proxy", func() bool { return !sends(alone) })
}

// RocketMQ's guide to ACL 2.0 has the broker keep the users and only the proxy check them.
func TestAccess_ProxyWithoutCredentials(t *testing.T) {
	g := startGuarded(t, node.Config{}, protection[2], "authenticationMetadataProvider=Local")
	g.addUser("app", "Topic:T=Pub")
	alone := g.startProxy(protection[:2]...)
	await.Until(t, "the proxy's users", func() bool { return alone.Health().Parts["auth"].Reason == "" })
	const send = "messages{" + onT + "}"
	alone.wantRPC("", "SendMessage", send, signedBy("app"))
	alone.wantRPC("username cannot be null.", "SendMessage", send, nil)
	alone.wantRPC("check signature failed.", "SendMessage", send, grpcHeaders("app", "wrong", "20010101T000000Z"))
	alone.wantRPC("access Topic:U", "SendMessage", `messages{topic{name:"U"}}`, signedBy("app"))
	g.want(0, "root", remoting.AuthUpdateUser, "username=app", `{"password":"another"}`)
	await.Until(t, "the end of the old password", func() bool {
		return alone.rpc("SendMessage", send, signedBy("app")).Code == v2.Code_UNAUTHORIZED
	})

	refused := startGuarded(t, node.Config{}, protection...).startProxy(protection[:2]...)
	refused.wantRPC("user", "SendMessage", send, signedBy("root"))
	assert.AtLeast(t, refused.logged("needs innerClientAuthenticationCredentials"), 1, "lines on why a protected broker withholds its users")
}
