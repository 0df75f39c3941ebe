package orders

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// client is a RocketMQ producer or consumer.
type client interface {
	Start() error
	Shutdown() error
}

// Start connects the service's producers and consumers.
func Start(config Config) (*Service, error) {
	s := &Service{config: config}
	err := errors.Join(s.startProducers(), s.consume(ClosingGroup, TimeoutTopic, s.closeIfUnpaid), s.consume(BillingGroup, PaidTopic, s.bill))
	if err != nil {
		return nil, fmt.Errorf("start the order service: %w", errors.Join(err, s.Close()))
	}
	return s, nil
}

// Close stops the clients.
func (s *Service) Close() (err error) {
	for _, c := range s.running {
		err = errors.Join(err, c.Shutdown())
	}
	return err
}

// instanceName returns a unique name. Clients of one name share their connections, so they could not use different servers.
func instanceName() string { return rand.Text() }

func (s *Service) startProducers() (err error) {
	nameServer := producer.WithNameServer(primitive.NamesrvAddr{s.config.NameServer})
	s.timeouts, err = rocketmq.NewProducer(nameServer, producer.WithGroupName("timeouts"), producer.WithInstanceName(instanceName()))
	if err != nil {
		return err
	}
	s.payments, err = rocketmq.NewTransactionProducer(paymentListener{s.config.Database},
		nameServer, producer.WithGroupName("payments"), producer.WithInstanceName(instanceName()))
	if err != nil {
		return err
	}
	return errors.Join(s.start(s.timeouts), s.start(s.payments))
}

// consume passes the order IDs of a topic to handle, and asks for a retry if that fails.
func (s *Service) consume(group, topic string, handle func(id string) error) error {
	c, err := rocketmq.NewPushConsumer(consumer.WithNameServer(primitive.NamesrvAddr{s.config.NameServer}),
		consumer.WithGroupName(group), consumer.WithInstance(instanceName()))
	if err != nil {
		return err
	}
	listener := func(_ context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		for _, m := range messages {
			if handle(string(m.Body)) != nil {
				return consumer.ConsumeRetryLater, nil
			}
		}
		return consumer.ConsumeSuccess, nil
	}
	if err := c.Subscribe(topic, consumer.MessageSelector{}, listener); err != nil {
		return err
	}
	return s.start(c)
}

func (s *Service) start(c client) error {
	if err := c.Start(); err != nil {
		return err
	}
	s.running = append(s.running, c)
	return nil
}
