//go:build !older

package main

import (
	"time"

	rocketmq "github.com/apache/rocketmq-clients/golang/v5"

	"github.com/wheelmq/wheelmq/test/proxy/clients"
)

func (d *driver) litePush(c *clients.Command) error {
	p, err := rocketmq.NewLitePushConsumer(d.config(c), rocketmq.NewLitePushConsumerConfig(c.Topic, time.Minute),
		rocketmq.WithPushAwaitDuration(millis(c.AwaitMillis)), rocketmq.WithPushMessageListener(d.listener(c)))
	if err != nil {
		return err
	}
	p.SetRequestTimeout(requestTimeout)
	d.keep(c.Client, p)
	return p.Start()
}

func suspend(d time.Duration) rocketmq.ConsumerResult { return rocketmq.NewConsumerResultSuspend(d) }

func setLiteTopic(m *rocketmq.Message, name string) { m.SetLiteTopic(name) }

func liteTopicOf(m *rocketmq.MessageView) string { return m.GetLiteTopic() }
