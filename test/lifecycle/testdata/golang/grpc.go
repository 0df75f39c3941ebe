package main

import (
	"context"
	"errors"
	"time"

	rocketmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
)

const delay = 5 * time.Second

// A simple consumer has no defaults for these.
const (
	batchSize     = 32
	awaitTime     = 20 * time.Second
	invisibleTime = 20 * time.Second
)

func config(server, group string) *rocketmq.Config {
	return &rocketmq.Config{Endpoint: server, ConsumerGroup: group, Credentials: &credentials.SessionCredentials{}}
}

func subscription(topic string) map[string]*rocketmq.FilterExpression {
	return map[string]*rocketmq.FilterExpression{topic: rocketmq.SUB_ALL}
}

func produceGRPC(server, name string) error {
	p, err := rocketmq.NewProducer(config(server, ""), rocketmq.WithTopics(name+"-concurrent", name+"-ordered", name+"-pull"))
	if err != nil {
		return err
	}
	if err := p.Start(); err != nil {
		return err
	}
	err = serveSends(func(mode, topic, body, key string) error {
		m := &rocketmq.Message{Topic: topic, Body: []byte(body)}
		switch mode {
		case "async":
			done := make(chan error, 1)
			p.SendAsync(context.Background(), m, func(_ context.Context, _ []*rocketmq.SendReceipt, err error) { done <- err })
			return <-done
		case "keyed":
			m.SetMessageGroup(key)
		case "delayed":
			m.SetDelayTimestamp(time.Now().Add(delay))
		}
		_, err := p.Send(context.Background(), m)
		return err
	})
	return errors.Join(err, p.GracefulStop())
}

func consumeGRPC(server, name string) error {
	concurrent, err := startGRPCPush(server, name+"-concurrent")
	if err != nil {
		return err
	}
	ordered, err := startGRPCPush(server, name+"-ordered")
	if err != nil {
		return err
	}
	simple, err := rocketmq.NewSimpleConsumer(config(server, name+"-pull"), rocketmq.WithSimpleAwaitDuration(awaitTime),
		rocketmq.WithSimpleSubscriptionExpressions(subscription(name+"-pull")))
	if err != nil {
		return err
	}
	if err := simple.Start(); err != nil {
		return err
	}
	pollUntilStopped(func() error {
		batch, err := simple.Receive(context.Background(), batchSize, invisibleTime)
		for _, m := range batch {
			processView(m)
			err = errors.Join(err, simple.Ack(context.Background(), m))
		}
		return err
	})
	// A push consumer can take a whole long poll to stop, so both stop at the same time.
	stopped := make(chan error)
	go func() { stopped <- ordered.GracefulStop() }()
	return errors.Join(simple.GracefulStop(), concurrent.GracefulStop(), <-stopped)
}

func startGRPCPush(server, topic string) (rocketmq.PushConsumer, error) {
	c, err := rocketmq.NewPushConsumer(config(server, topic), rocketmq.WithPushSubscriptionExpressions(subscription(topic)),
		rocketmq.WithPushMessageListener(&rocketmq.FuncMessageListener{Consume: processView}))
	if err != nil {
		return nil, err
	}
	return c, c.Start()
}

func processView(m *rocketmq.MessageView) rocketmq.ConsumerResult {
	if process(m.GetBody(), m.GetDeliveryAttempt()-1) {
		return rocketmq.SUCCESS
	}
	return rocketmq.FAILURE
}
