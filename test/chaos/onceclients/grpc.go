package main

import (
	"context"
	"time"

	rocketmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
)

func startGRPC(endpoints string) (*client, error) {
	config := &rocketmq.Config{Endpoint: endpoints, Credentials: &credentials.SessionCredentials{}}
	p, err := rocketmq.NewProducer(config, rocketmq.WithTopics(plainTopic, delayedTopic, retriesTopic))
	if err != nil {
		return nil, err
	}
	prepare := func(m message) func() (receipt, error) {
		official := &rocketmq.Message{Topic: m.topic, Body: []byte(m.body)}
		if m.key != "" {
			official.AddProperty("WMQ_DEDUP_KEY", m.key)
		}
		if m.delay > 0 {
			official.SetDelayTimestamp(time.Now().Add(m.delay))
		}
		return func() (receipt, error) {
			receipts, err := p.Send(context.Background(), official)
			if err != nil {
				return receipt{}, err
			}
			return receipt{receipts[0].MessageID, "-"}, nil
		}
	}
	return &client{name: "go-grpc", prepare: prepare}, p.Start()
}
