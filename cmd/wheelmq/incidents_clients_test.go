package main

import (
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"fmt"
	"net"
	"net/http"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

const halfMessage = "TRAN_MSG:true,PGROUP:shop,UNIQ_KEY:"

// committingAll answers for every open transaction, as a producer's checker does.
func committingAll(l *incidentLab) {
	var ends []string
	require.NoError(l, l.b.Control().Broker().EachOpenTransaction(0, 2000, func(half *message.View, _ int) {
		ends = append(ends, fmt.Sprint("producerGroup=shop topic=orders commitOrRollback=8 fromTransactionCheck=true msgId=",
			message.PropertyText(half.Properties, "UNIQ_KEY"), " tranStateTableOffset=", half.QueueOffset, " commitLogOffset=", half.CommitLogOffset))
	}))
	for _, fields := range ends {
		l.accepted(l.call(remoting.EndTransaction, fields, ""))
	}
}

var discarding = inOrder(running("config set fileReservedTime=1"), sending(halfMessage+"1"), waiting(61*time.Minute))

func concurrentOnFIFO(l *incidentLab) {
	l.run("topics delete orders --yes", "topics create orders -q 1 --type FIFO")
	l.join("*")
	l.eachMinute(3, func() { l.pull("billing") })
}

// receivingOverGRPC runs a simple consumer of billing for three minutes.
func receivingOverGRPC(l *incidentLab) {
	const date = "20010101T000000Z"
	mac := hmac.New(sha1.New, []byte("hush"))
	mac.Write([]byte(date))
	ctx := metadata.AppendToOutgoingContext(l.Context(), "x-mq-client-id", "host@1", "x-mq-date-time", date, "authorization",
		fmt.Sprintf("MQv2-HMAC-SHA1 Credential=root//Rocketmq, SignedHeaders=x-mq-date-time, Signature=%X", mac.Sum(nil)))
	conn := require.Value(grpc.NewClient(l.b.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy()))(l)
	l.Cleanup(func() { _ = conn.Close() })
	service, billing, orders := v2.NewMessagingServiceClient(conn), &v2.Resource{Name: "billing"}, &v2.Resource{Name: "orders"}
	all := &v2.FilterExpression{Type: v2.FilterType_TAG, Expression: "*"}
	telemetry := require.Value(service.Telemetry(ctx))(l)
	require.NoError(l, telemetry.Send(&v2.TelemetryCommand{Command: &v2.TelemetryCommand_Settings{Settings: &v2.Settings{
		ClientType: v2.ClientType_SIMPLE_CONSUMER.Enum(),
		PubSub: &v2.Settings_Subscription{Subscription: &v2.Subscription{
			Group: billing, Subscriptions: []*v2.SubscriptionEntry{{Topic: orders, Expression: all}},
		}},
	}}}))
	require.Value(telemetry.Recv())(l)
	for range 3 {
		inOrder(waiting(time.Minute), sending("__SHARDINGKEY:ann"))(l)
		beat := require.Value(service.Heartbeat(ctx, &v2.HeartbeatRequest{Group: billing, ClientType: v2.ClientType_SIMPLE_CONSUMER}))(l)
		require.Equal(l, beat.Status.Code, v2.Code_OK, beat.Status.Message)
		stream := require.Value(service.ReceiveMessage(ctx, &v2.ReceiveMessageRequest{
			Group: billing, MessageQueue: &v2.MessageQueue{Topic: orders, Id: -1, Broker: &v2.Broker{Name: "broker-b"}}, FilterExpression: all,
			BatchSize: 1, InvisibleDuration: durationpb.New(time.Minute), LongPollingTimeout: durationpb.New(0),
		}))(l)
		var m *v2.SystemProperties
		for m == nil {
			m = require.Value(stream.Recv())(l).GetMessage().GetSystemProperties()
		}
		ack := require.Value(service.AckMessage(ctx, &v2.AckMessageRequest{
			Group: billing, Topic: orders, Entries: []*v2.AckMessageEntry{{MessageId: m.MessageId, ReceiptHandle: m.GetReceiptHandle()}},
		}))(l)
		require.Equal(l, ack.Status.Code, v2.Code_OK, ack.Status.Message)
		l.b.Control().Broker().SampleHistory(60_000) // it counts only a recent receive
	}
}

// exhaustingConnections opens connections until one is rejected, and then closes them.
func exhaustingConnections(l *incidentLab) {
	var conns []net.Conn
	await.Until(l, "a connection is rejected", func() bool {
		for range 200 {
			conns = append(conns, require.Value(net.Dial("tcp", l.b.BrokerAddr()))(l))
		}
		return l.b.Health().Parts["connections"].State == health.Degraded
	})
	assert.Contains(l, l.fetch(l.b, http.MethodGet, "/ready", ""), `{"state":"up","parts"`)
	for _, conn := range conns {
		require.NoError(l, conn.Close())
	}
}

// sendingBackAsGo fails a message as the Go client does. The broker does not answer that client if it cannot store the retry.
func sendingBackAsGo(l *incidentLab) {
	l.dial("root", "hush")
	l.conn.Represent(remoting.LanguageGo, func(*remoting.Command) {})
	ctx, cancel := context.WithTimeout(l.Context(), time.Second)
	defer cancel()
	unit, _ := l.b.Control().Broker().Store().Queue([]byte("orders"), 0).Unit(0)
	_, err := l.conn.Exchange(ctx, remoting.ConsumerSendMsgBack,
		headers.Fields("group", "billing", "delayLevel", "1", "maxReconsumeTimes", "16", "offset", fmt.Sprint(unit.CommitLogOffset)), nil)
	require.Error(l, err)
}

var _ = addIncidents(map[string]incident{
	"a producer lacks a permission": {kind: "client-refused", says: "shop lacks Pub", paste: true,
		cause: inOrder(addingShop, running("topics create refunds"), dialing("shop", "hush-shop")),
		again: func(l *incidentLab) {
			l.call(remoting.SendMessageV2, "a=shop b=refunds c=TBW102 d=1 e=0 f=0 g=1 h=0", "x")
		}},
	"members consume in different ways": {kind: "modes-differ", says: "mixes broadcasting and clustering", mend: announcing("CLUSTERING", "orders"),
		cause: inOrder(func(l *incidentLab) { l.members(1) }, dialing("root", "hush"), announcing("BROADCASTING", "orders"), passing(2))},
	"SQL92 is disabled": {kind: "invalid-filter", says: "SQL92 is disabled", paste: true,
		cause: inOrder(running("config set enablePropertyFilter=false"), func(l *incidentLab) { l.subscribe("amount > 5") })},
	"tags are separated by a comma": {kind: "suspicious-filter", says: "literal tag", cause: joining("a,b"), mend: inOrder(leaving, joining("a||b"))},
	"two members pull one queue": {kind: "queues-overlap", says: "pull the same queue of orders",
		cause: func(l *incidentLab) {
			members := l.members(2)
			l.eachMinute(6, func() {
				for _, l.conn = range members {
					l.pull("billing")
				}
			})
		}, mend: inOrder(pulling("billing"), passing(1))},
	"a rolling deploy adds a tag": {kind: "messages-skipped", says: "skipped messages of orders", paste: true,
		cause: func(l *incidentLab) {
			l.join("b")
			l.join("a")
			l.produce("orders", 0, 1, "TAGS:b")
			l.consume("orders", "a", 0)
		},
		mend: inOrder(leaving, func(l *incidentLab) { l.await("groups billing --json", `"members": [ {`) }, joining("b")),
		then: func(l *incidentLab) { l.drain(1, func() int { return l.consume("orders", "b", 0) }) }},
	"a FIFO topic is consumed concurrently": {kind: "order-ignored", says: "FIFO topic orders concurrently", cause: concurrentOnFIFO,
		mend: func(l *incidentLab) {
			l.accepted(l.call(remoting.LockBatchMQ, "",
				`{"consumerGroup":"billing","clientId":"host@*","mqSet":[{"topic":"orders","brokerName":"broker-b","queueId":0}]}`))
		}},
	"a consumer does not need the order": {kind: "order-ignored", says: "FIFO topic orders concurrently", cause: concurrentOnFIFO,
		paste: true, then: func(l *incidentLab) { l.eachMinute(3, func() { l.pull("billing") }) }},
	"a gRPC consumer ignores the order": {kind: "order-ignored", says: "FIFO topic orders concurrently", pastes: "groups set billing --orderly",
		prepare: inOrder(restarting("grpcPort=-1"), running("topics delete orders --yes", "topics create orders -q 1 --type FIFO")),
		cause:   receivingOverGRPC, then: receivingOverGRPC},
	"an application leaks consumers": {kind: "client-leak", says: "50 or more consumers", mend: leaving,
		cause: func(l *incidentLab) {
			for n := range 50 {
				l.dial("root", "hush")
				l.announce(fmt.Sprint("host@1#", n), "CONSUME_PASSIVELY")
			}
		}},
	"a property is misspelled": {kind: "no-effect", says: "WMQ_DEDUP_KY", compared: true,
		cause: inOrder(sending("WMQ_DEDUP_KY:1"), catchingUp), mend: waiting(25 * time.Hour)},
	"a job starts a consumer for each run": {kind: "frequent-rebalances", says: "keep joining and leaving", slow: true, paste: true,
		cause: joining("*"), again: inOrder(leaving, joining("*"))},
	"an application starts a producer for each message": {kind: "producer-churn", says: "keeps starting and shutting down producers", slow: true,
		cause: sending(""), again: func(l *incidentLab) {
			l.accepted(l.call(remoting.UnregisterClient, "clientID=host@1 producerGroup=shop", ""))
		}},
	"an application leaks connections": {kind: "connections", says: "memory for connections is exhausted", slow: true,
		cause: inOrder(restarting("memoryLimit=256m"), exhaustingConnections)},
	"a Go consumer's retry is rejected": {kind: "send-back-rejected", says: "cannot store the retries", slow: true, twoGroups: true,
		cause: inOrder(sending(""), running("config set brokerPermission=4 --broker broker-b"), sendingBackAsGo),
		mend:  running("config set brokerPermission=6 --broker broker-b")},
	"a producer's topic is missing": {kind: "no-route", says: "refunds", slow: true, twoGroups: true, compared: true,
		cause: func(l *incidentLab) { l.conn = dial(l.T, client.Dialer{}, l.names.NameServerAddr()) },
		again: func(l *incidentLab) { l.call(remoting.GetRouteInfoByTopic, "topic=refunds", "") }, mend: running("topics create refunds")},
	"a producer's topic is read-only": {kind: "no-route", says: "orders, which has no writable queue", slow: true, twoGroups: true, compared: true,
		cause: inOrder(running("topics set orders --perm r"), func(l *incidentLab) { l.conn = dial(l.T, client.Dialer{}, l.names.NameServerAddr()) }),
		again: func(l *incidentLab) { l.call(remoting.GetRouteInfoByTopic, "topic=orders", "") }, paste: true,
		then: inOrder(dialing("root", "hush"), sending(""), catchingUp)},

	"a producer exceeds its limit": {alerts: "WheelMQ_SendsOverLimit", cause: running("topics set orders --set max.send.tps=1"),
		again: func(l *incidentLab) {
			await.Together(30, func(int) { l.call(remoting.SendMessageV2, "a=shop b=orders c=TBW102 d=1 e=0 f=0 g=1 h=0", "x") })
		},
		mend: running("topics set orders --set max.send.tps=100000"), then: inOrder(catchingUp, passing(2)), afterwards: inOrder(sending(""), catchingUp)},
	"no producer answers the checks": {kind: "transaction-open", says: `group "shop" on orders`, alerts: "WheelMQ_HalfMessagesPile",
		cause: func(l *incidentLab) {
			for n := range 1001 {
				l.accepted(l.call(remoting.SendMessageV2,
					fmt.Sprint("a=shop b=orders c=TBW102 d=1 e=0 f=4 g=1 h=0 i=TRAN_MSG\x01true\x02PGROUP\x01shop\x02UNIQ_KEY\x01", n), "x"))
			}
			l.pass(3)
		}, mend: inOrder(committingAll, catchingUp)},
	"a transaction is discarded": {kind: "transaction-discarded", says: `"shop" on orders were discarded`, alerts: "WheelMQ_TransactionsGivenUp",
		cause: discarding, pastes: "transactions recheck", then: inOrder(committingAll, catchingUp)},
})
