package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

const fiveSecondLevel = 2

func produceRemoting(server, name string) error {
	// The default selector ignores sharding keys. This one picks a random queue for a message without a key.
	p, err := rocketmq.NewProducer(producer.WithNameServer([]string{server}), producer.WithGroupName(name),
		producer.WithQueueSelector(producer.NewHashQueueSelector()))
	if err != nil {
		return err
	}
	if err := p.Start(); err != nil {
		return err
	}
	err = serveSends(func(mode, topic, body, key string) error {
		m := primitive.NewMessage(topic, []byte(body))
		switch mode {
		case "keyed":
			m.WithShardingKey(key)
		case "delayed":
			m.WithDelayTimeLevel(fiveSecondLevel)
		}
		// Even the mode async is synchronous here: this client panics when a SendAsync times out.
		return sendSync(p, m)
	})
	return errors.Join(err, p.Shutdown())
}

// sendSync repeats a send once if it fell into the client's update of a route. The client publishes a route's queues before it
// stores their brokers' addresses, so a concurrent send can choose a queue whose broker it does not know yet. A route that really
// lacks the address stays until the next refresh, and fails the second attempt too.
func sendSync(p rocketmq.Producer, m *primitive.Message) error {
	err := stored(p.SendSync(context.Background(), m))
	// The error for a topic without a route begins with "the".
	if err == nil || err.Error() != "topic="+m.Topic+" route info not found" {
		return err
	}
	time.Sleep(time.Second)
	return stored(p.SendSync(context.Background(), m))
}

func stored(r *primitive.SendResult, err error) error {
	if err == nil && r.Status != primitive.SendOK {
		return fmt.Errorf("send status %d", r.Status)
	}
	return err
}

func consumeRemoting(server, name string) error {
	concurrent, err := startPush(server, name+"-concurrent", false)
	if err != nil {
		return err
	}
	ordered, err := startPush(server, name+"-ordered", true)
	if err != nil {
		return err
	}
	pull, err := rocketmq.NewPullConsumer(consumer.WithNameServer([]string{server}), consumer.WithGroupName(name+"-pull"))
	if err != nil {
		return err
	}
	if err := errors.Join(pull.Subscribe(name+"-pull", consumer.MessageSelector{}), pull.Start()); err != nil {
		return err
	}
	pollUntilStopped(func() error {
		batch, err := pull.Poll(context.Background(), time.Second)
		if consumer.IsNoNewMsgError(err) {
			return nil
		}
		if err != nil {
			return err
		}
		pull.ACK(context.Background(), batch, processAll(batch.GetMsgList()))
		return nil
	})
	return errors.Join(pull.Shutdown(), ordered.Shutdown(), concurrent.Shutdown())
}

func startPush(server, topic string, ordered bool) (rocketmq.PushConsumer, error) {
	c, err := rocketmq.NewPushConsumer(consumer.WithNameServer([]string{server}), consumer.WithGroupName(topic),
		consumer.WithConsumerOrder(ordered))
	if err != nil {
		return nil, err
	}
	err = c.Subscribe(topic, consumer.MessageSelector{}, func(_ context.Context, batch ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		return processAll(batch), nil
	})
	if err != nil {
		return nil, err
	}
	return c, c.Start()
}

func processAll(batch []*primitive.MessageExt) consumer.ConsumeResult {
	for _, m := range batch {
		if !process(m.Body, m.ReconsumeTimes) {
			return consumer.ConsumeRetryLater
		}
	}
	return consumer.ConsumeSuccess
}
