package mqadmin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// The classes that RunClass knows.
const (
	AdminClass    = "org.apache.rocketmq.tools.command.MQAdminStartup"
	producerClass = "org.apache.rocketmq.example.quickstart.Producer"
	consumerClass = "org.apache.rocketmq.example.quickstart.Consumer"
)

// What RocketMQ's quick-start examples use.
const (
	exampleTopic    = "TopicTest"
	exampleGroup    = "please_rename_unique_group_name_4"
	exampleMessages = 1000
)

var examples = map[string]*command{
	producerClass: {name: "Producer", run: (*session).produce},
	consumerClass: {name: "Consumer", run: (*session).consume},
}

// RunClass does what RocketMQ's tools.sh does with a main class, and returns the exit code.
func RunClass(ctx context.Context, opts Options, class string, args []string) int {
	if class == AdminClass {
		return Run(ctx, opts, args)
	}
	if examples[class] == nil {
		fmt.Fprintf(opts.Stderr, "tools.sh: cannot run %q without a JVM; try %s, %s, wheelmq send or wheelmq tail\n", class, producerClass, consumerClass)
		return exitUsage
	}
	// The Java producer survives many failed sends, so Compose files start it together with the servers.
	opts.StartWait *= 24
	opts.NameServers = cmp.Or(opts.NameServers, "127.0.0.1:9876")
	s := &session{ctx: ctx, opts: opts, command: examples[class]}
	if err := s.execute(args); err != nil {
		s.report(err)
		return 1
	}
	return 0
}

func (s *session) produce() error {
	sender, err := s.sender(exampleTopic)
	if err != nil {
		return err
	}
	for i := range exampleMessages {
		sent, err := sender.Send(s.ctx, &admin.ToSend{Tags: "TagA", QueueID: -1, Body: fmt.Append(nil, "Hello RocketMQ ", i)})
		if err != nil {
			return err
		}
		s.printf("SendResult [sendStatus=%s, msgId=%s, offsetMsgId=%s, messageQueue=MessageQueue [topic=%s, brokerName=%s, queueId=%d], "+
			"queueOffset=%d, recallHandle=null]\n", sent.Status, sent.MsgID, sent.OffsetMsgID, exampleTopic, sent.Broker, sent.QueueID, sent.QueueOffset)
	}
	return nil
}

// consume reads all queues as a member of exampleGroup until the context ends. It outlasts absent servers.
func (s *session) consume() error {
	s.printf("Consumer Started.\n")
	for reported := ""; ; {
		route, err := s.currentRoute(exampleTopic)
		for _, g := range route.BrokerDatas {
			err = errors.Join(err, s.consumeBroker(g, queuesOn(route, g).ReadQueueNums))
		}
		if text := fmt.Sprint(err); text != reported && s.ctx.Err() == nil && rpc.Code(err) != remoting.TopicNotExist {
			reported = text
			s.report(err)
		}
		if !tasks.Pause(s.ctx, 200*time.Millisecond) {
			return nil
		}
	}
}

func (s *session) consumeBroker(g remoting.BrokerData, queues int32) error {
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	heartbeat, err := json.Marshal(remoting.HeartbeatData{
		ClientID: fmt.Sprint(host, "@", os.Getpid()), ProducerDataSet: []remoting.ProducerData{},
		ConsumerDataSet: []remoting.ConsumerData{{
			GroupName: exampleGroup, ConsumeType: "CONSUME_PASSIVELY", MessageModel: "CLUSTERING", ConsumeFromWhere: "CONSUME_FROM_FIRST_OFFSET",
			SubscriptionDataSet: []remoting.SubscriptionData{{Topic: exampleTopic, SubString: "*", ExpressionType: "TAG", TagsSet: []string{}, CodeSet: []any{}}},
		}},
	})
	if err == nil {
		_, err = s.admin.Ask(s.ctx, addressOf(g), remoting.HeartBeat, heartbeat)
	}
	for id := int32(0); id < queues && err == nil; id++ {
		err = s.consumeQueue(g, id)
	}
	return err
}

// consumeQueue prints the messages after the committed offset, and commits each batch.
func (s *session) consumeQueue(g remoting.BrokerData, id int32) error {
	addr, group, topic := addressOf(g), []byte(exampleGroup), []byte(exampleTopic)
	var committed remoting.OffsetResponse
	err := s.request(addr, remoting.QueryConsumerOffset, &remoting.QueryConsumerOffsetRequest{ConsumerGroup: group, Topic: topic, QueueID: id}, &committed)
	if err != nil && rpc.Code(err) != remoting.QueryNotFound {
		return err
	}
	var first remoting.OffsetResponse
	if err := s.request(addr, remoting.GetMinOffset, &remoting.QueueRequest{Topic: topic, QueueID: id}, &first); err != nil {
		return err
	}
	for offset := max(committed.Offset, first.Offset); ; {
		pull := &remoting.PullMessageRequest{ConsumerGroup: group, Topic: topic, QueueID: id, QueueOffset: offset, MaxMsgNums: 32}
		response, err := s.admin.Request(s.ctx, addr, remoting.PullMessage, pull, nil)
		if rpc.Code(err) == remoting.PullNotFound {
			return nil
		}
		if err != nil {
			return err
		}
		err = eachRecord(response.Body, func(v *message.View) {
			s.printReceived(g.BrokerName, v)
			offset = v.QueueOffset + 1
		})
		commit := &remoting.UpdateConsumerOffsetRequest{ConsumerGroup: group, Topic: topic, QueueID: id, CommitOffset: offset}
		if err := errors.Join(err, s.request(addr, remoting.UpdateConsumerOffset, commit, nil)); err != nil || len(response.Body) == 0 {
			return err
		}
	}
}

func (s *session) printReceived(broker string, v *message.View) {
	m := admin.MessageOf(v, broker)
	s.printf("ConsumeMessageThread_%s_1 Receive New Messages: [MessageExt [brokerName=%s, queueId=%d, storeSize=%d, queueOffset=%d, sysFlag=%d, "+
		"bornTimestamp=%d, bornHost=/%s, storeTimestamp=%d, storeHost=/%s, msgId=%s, commitLogOffset=%d, bodyCRC=%d, reconsumeTimes=%d, "+
		"preparedTransactionOffset=%d, toString()=Message{topic='%s', flag=%d, properties=%s, body=%s, transactionId='null'}]] \n",
		exampleGroup, broker, m.QueueID, v.Size, m.QueueOffset, v.SysFlag,
		m.BornMs, v.BornHost, m.StoreMs, v.StoreHost, m.OffsetMsgID, m.CommitLogOffset, v.BodyCRC, m.ReconsumeTimes,
		v.PreparedTransactionOffset, m.Topic, v.Flag, mapText(hashedKeys(m.Properties), m.Properties),
		listText(collect.Map(m.Body, func(b byte) int8 { return int8(b) })))
}
