package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	rocketmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/apache/rocketmq-client-go/v2/rlog"
)

func startRemoting(nameServers string) (*client, error) {
	rlog.SetLogLevel("fatal")
	p, err := rocketmq.NewProducer(producer.WithNameServer(strings.Split(nameServers, ";")), producer.WithGroupName("go-once"))
	if err != nil {
		return nil, err
	}
	prepare := func(m message) func() (receipt, error) {
		official := primitive.NewMessage(m.topic, []byte(m.body))
		if m.key != "" {
			official.WithProperty("WMQ_DEDUP_KEY", m.key)
		}
		if m.delay > 0 {
			official.WithProperty("TIMER_DELAY_MS", strconv.FormatInt(m.delay.Milliseconds(), 10))
		}
		return func() (receipt, error) {
			result, err := p.SendSync(context.Background(), official)
			if err != nil {
				return receipt{}, err
			}
			if result.Status != primitive.SendOK {
				return receipt{}, fmt.Errorf("status %d", result.Status)
			}
			return receipt{result.TransactionID, result.OffsetMsgID}, nil
		}
	}
	return &client{name: "go-remoting", prepare: prepare, keepsID: true}, p.Start()
}
