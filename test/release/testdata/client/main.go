// Command client is an application that sends and receives one message with the official Go client.
//
//	client NAMESERVER [BROKER]
//
// BROKER is the address that the name server must advertise.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/apache/rocketmq-client-go/v2/rlog"

	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

func main() {
	rlog.SetLogLevel("fatal")
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	nameServer, err := net.ResolveTCPAddr("tcp4", os.Args[1]) // the client rejects some host names
	if err == nil && len(os.Args) > 2 {
		err = expectRoute(ctx, nameServer.String(), os.Args[2])
	}
	if err == nil {
		err = roundTrip(ctx, []string{nameServer.String()})
	}
	if err != nil {
		log.Fatal(err)
	}
}

// expectRoute is needed because a Linux host can also reach a container's own address, which Docker Desktop cannot.
func expectRoute(ctx context.Context, nameServer, want string) error {
	conn, err := client.Dialer{}.Dial(ctx, nameServer)
	if err != nil {
		return err
	}
	defer conn.Close()
	response, err := conn.Call(ctx, remoting.GetBrokerClusterInfo, new(remoting.ExtWriter), nil)
	if err != nil {
		return err
	}
	var info remoting.ClusterInfo
	if err := fastjson.Unmarshal(response.Body, &info); err != nil {
		return err
	}
	if got := info.BrokerAddrTable["broker-a"].BrokerAddrs[0]; got != want {
		return fmt.Errorf("the broker is advertised as %q, want %q", got, want)
	}
	return nil
}

func roundTrip(ctx context.Context, nameServers []string) error {
	topic := fmt.Sprint("orders", time.Now().UnixNano())
	p, err := rocketmq.NewProducer(producer.WithNameServer(nameServers))
	if err != nil {
		return err
	}
	if err := p.Start(); err != nil {
		return err
	}
	if _, err := p.SendSync(ctx, primitive.NewMessage(topic, []byte("order"))); err != nil {
		return fmt.Errorf("send: %w", err)
	}
	time.Sleep(time.Second) // a separate name server must learn of the topic
	c, err := rocketmq.NewPushConsumer(consumer.WithNameServer(nameServers), consumer.WithGroupName(topic),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	if err != nil {
		return err
	}
	received := make(chan struct{}, 1)
	err = c.Subscribe(topic, consumer.MessageSelector{}, func(context.Context, ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		received <- struct{}{}
		return consumer.ConsumeSuccess, nil
	})
	if err := errors.Join(err, c.Start()); err != nil {
		return fmt.Errorf("subscribe: %w", err)
	}
	select {
	case <-received:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("receive: %w", ctx.Err())
	}
}
