// Command grpcclients runs a producer and a push consumer of the official Go client for gRPC, with default settings,
// until it is killed. It prints what testdata/Clients.java prints.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	rocketmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
)

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: grpcclients ENDPOINTS TOPIC-TO-SEND TOPIC-TO-CONSUME")
	}
	if err := consume(os.Args[1], os.Args[3]); err != nil {
		log.Fatal(err)
	}
	log.Fatal(produce(os.Args[1], os.Args[2]))
}

func config(endpoints, group string) *rocketmq.Config {
	return &rocketmq.Config{Endpoint: endpoints, ConsumerGroup: group, Credentials: &credentials.SessionCredentials{}}
}

func consume(endpoints, topic string) error {
	report := func(m *rocketmq.MessageView) rocketmq.ConsumerResult {
		fmt.Printf("got go-grpc-consumer %d %.30s\n", time.Now().UnixMilli(), m.GetBody())
		return rocketmq.SUCCESS
	}
	c, err := rocketmq.NewPushConsumer(config(endpoints, "go-grpc"),
		rocketmq.WithPushSubscriptionExpressions(map[string]*rocketmq.FilterExpression{topic: rocketmq.SUB_ALL}),
		rocketmq.WithPushMessageListener(&rocketmq.FuncMessageListener{Consume: report}))
	if err != nil {
		return err
	}
	return c.Start()
}

func produce(endpoints, topic string) error {
	p, err := rocketmq.NewProducer(config(endpoints, ""), rocketmq.WithTopics(topic))
	if err != nil {
		return err
	}
	if err := p.Start(); err != nil {
		return err
	}
	for ; ; time.Sleep(100 * time.Millisecond) {
		began := time.Now()
		if _, err := p.Send(context.Background(), &rocketmq.Message{Topic: topic, Body: []byte("go")}); err != nil {
			log.Print(err)
			continue
		}
		fmt.Println("sent go-grpc-producer", time.Now().UnixMilli(), began.UnixMilli())
	}
}
