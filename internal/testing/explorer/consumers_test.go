package explorer

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	record "github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// A receipt is a message in a consumer's hands.
type receipt struct {
	name     string
	tries    int
	ack      func()
	sendBack func() // after a pull; other consumers let the invisible time end
}

func nameOf(body []byte, properties map[string]string) string {
	return strings.TrimSuffix(string(body)+"#"+properties["WMQ_TIMER_RUN"], "#")
}

// poll asks each of a group's queues once, by the group's protocol.
func (w *world) poll(g *group) (got []receipt) {
	if g.has("http") {
		return w.receiveOverHTTP(g)
	}
	for _, s := range w.masters {
		switch {
		case g.has("grpc"):
			got = append(got, w.receiveOverGRPC(g, s.name)...)
		case g.has("pull"):
			got = append(got, w.pull(position{g, s.name, "%RETRY%" + g.name, 0})...)
			for queue := 0; queue < w.queues && (queue == 0 || !g.has("light")); queue++ {
				got = append(got, w.pull(position{g, s.name, g.topic(), queue})...)
			}
		default:
			got = append(got, w.pop(g, s.name)...)
		}
	}
	return got
}

func (g *group) topic() string {
	if g.has("light") {
		return lightQueue
	}
	return topic
}

func (g *group) filter() string {
	if g.has("filtered") {
		return "a"
	}
	return "*"
}

func (g *group) batchSize() int32 {
	if g.has("ordered") {
		return 1
	}
	return 32
}

func (w *world) eachRecord(answer *remoting.Command, visit func(v record.View, properties map[string]string)) {
	for rest := answer.Body; len(rest) > 0; {
		v := result(record.Parse(rest))
		properties := make(map[string]string)
		record.PropertyEach(v.Properties, func(name, value []byte) { properties[string(name)] = string(value) })
		visit(v, properties)
		rest = rest[v.Size:]
	}
}

// A position is where a group keeps an offset.
type position struct {
	group         *group
	broker, topic string
	queue         int
}

func (w *world) commitOffset(p position, offset string) {
	w.commits[p] = offset
	w.call(p.broker, remoting.UpdateConsumerOffset, fields{"consumerGroup": p.group.name, "topic": p.topic, "queueId": p.queue, "commitOffset": offset})
}

func (w *world) pull(p position) (got []receipt) {
	g := p.group
	header := fields{
		"consumerGroup": g.name, "topic": p.topic, "queueId": p.queue, "maxMsgNums": 32, "sysFlag": 4, "commitOffset": 0,
		"suspendTimeoutMillis": 0, "subVersion": 0, "expressionType": "TAG", "subscription": g.filter(),
	}
	saved := w.call(p.broker, remoting.QueryConsumerOffset, header, remoting.QueryNotFound, remoting.TopicNotExist)
	header["queueOffset"] = cmp.Or(field(saved, "offset"), "0")
	answer := w.call(p.broker, remoting.PullMessage, header,
		remoting.TopicNotExist, remoting.PullNotFound, remoting.PullRetryImmediately, remoting.PullOffsetMoved)
	w.eachRecord(answer, func(v record.View, properties map[string]string) {
		back := fields{"group": g.name, "offset": v.CommitLogOffset, "delayLevel": 0, "maxReconsumeTimes": g.retries}
		got = append(got, receipt{
			name: nameOf(v.Body, properties), tries: int(v.ReconsumeTimes), ack: func() {},
			sendBack: func() { w.call(p.broker, remoting.ConsumerSendMsgBack, back) },
		})
	})
	if next := field(answer, "nextBeginOffset"); next != "" {
		w.commitOffset(p, next)
	}
	return got
}

func (w *world) pop(g *group, broker string) (got []receipt) {
	code := int32(remoting.PopMessage)
	if g.has("lite") {
		code = remoting.PopLiteMessage
	}
	answer := w.call(broker, code, fields{
		"consumerGroup": g.name, "clientId": "reader", "topic": g.topic(), "queueId": -1, "maxMsgNums": g.batchSize(), "maxMsgNum": 1,
		"invisibleTime": invisibleTime, "pollTime": 0, "bornTime": 0, "initMode": 0, "expType": "TAG", "exp": g.filter(), "order": g.has("ordered"),
	}, remoting.PullNotFound, remoting.PollingTimeout)
	w.eachRecord(answer, func(v record.View, properties map[string]string) {
		queue, offset := v.QueueID, fmt.Sprint(v.QueueOffset)
		if g.has("lite", "light") {
			queue, offset = 0, properties["INNER_MULTI_QUEUE_OFFSET"]
		}
		handle := cmp.Or(properties["POP_CK"],
			fmt.Sprintf("%s %s %d %s 0 %s %d %s", offset, field(answer, "popTime"), invisibleTime, field(answer, "reviveQid"), broker, queue, offset))
		parts := strings.Fields(handle)
		prefix := map[string]string{"1": "%RETRY%" + g.name + "_", "2": "%RETRY%" + g.name + "+"}[parts[4]]
		header := fields{"consumerGroup": g.name, "topic": prefix + g.topic(), "queueId": parts[6], "offset": parts[7], "extraInfo": handle}
		if g.has("lite") {
			header["liteTopic"] = properties["__LITE_TOPIC"]
		}
		ack := func() { w.call(broker, remoting.AckMessage, header) }
		got = append(got, receipt{name: nameOf(v.Body, properties), tries: int(v.ReconsumeTimes), ack: ack})
	})
	return got
}

func (w *world) receiveOverHTTP(g *group) (got []receipt) {
	var answer struct {
		LeftOut  []any
		Messages []struct {
			Body           []byte
			Properties     map[string]string
			Handle         string
			ReconsumeTimes int
		}
	}
	path := "/api/v1/topics/" + topic + "/groups/" + g.name
	w.post(fmt.Sprint(path, "/receive?max=", g.batchSize(), "&invisible=", ms(invisibleTime), "&tag=", g.filter()), "", &answer)
	w.must(errorUnless(len(answer.LeftOut) == 0, "a receive leaves out %v", answer.LeftOut))
	for _, m := range answer.Messages {
		ack := func() { w.post(path+"/ack?handle="+url.QueryEscape(m.Handle), "", nil) }
		got = append(got, receipt{name: nameOf(m.Body, m.Properties), tries: m.ReconsumeTimes, ack: ack})
	}
	return got
}

var grpcHeader = metadata.Pairs("x-mq-client-id", "reader")

func (w *world) messaging() v2.MessagingServiceClient {
	if w.grpc == nil {
		w.grpc = result(grpc.NewClient("passthrough:///"+w.front.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy()))
	}
	return v2.NewMessagingServiceClient(w.grpc)
}

func (w *world) receiveOverGRPC(g *group, broker string) (got []receipt) {
	stream, err := w.messaging().ReceiveMessage(metadata.NewOutgoingContext(w.ctx, grpcHeader), &v2.ReceiveMessageRequest{
		Group: &v2.Resource{Name: g.name}, BatchSize: g.batchSize(),
		MessageQueue:      &v2.MessageQueue{Topic: &v2.Resource{Name: topic}, Id: -1, Broker: &v2.Broker{Name: broker}},
		FilterExpression:  &v2.FilterExpression{Type: v2.FilterType_TAG, Expression: g.filter()},
		InvisibleDuration: &durationpb.Duration{Seconds: invisibleTime / second}, LongPollingTimeout: new(durationpb.Duration),
	})
	w.must(err)
	for {
		part, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return got
		}
		w.must(err)
		if status := part.GetStatus(); status != nil {
			w.must(errorUnless(status.Code == v2.Code_OK || status.Code == v2.Code_MESSAGE_NOT_FOUND, "%v", status))
		}
		if m := part.GetMessage(); m != nil {
			ack := func() { w.ackOverGRPC(g, m.SystemProperties) }
			got = append(got, receipt{name: nameOf(m.Body, m.UserProperties), tries: int(m.SystemProperties.GetDeliveryAttempt()) - 1, ack: ack})
		}
	}
}

func (w *world) ackOverGRPC(g *group, m *v2.SystemProperties) {
	answer, err := w.messaging().AckMessage(metadata.NewOutgoingContext(w.ctx, grpcHeader), &v2.AckMessageRequest{
		Group: &v2.Resource{Name: g.name}, Topic: &v2.Resource{Name: topic},
		Entries: []*v2.AckMessageEntry{{MessageId: m.MessageId, ReceiptHandle: m.GetReceiptHandle()}},
	})
	w.must(err)
	w.must(errorUnless(answer.Status.Code == v2.Code_OK, "%v", answer))
}
