package proxy

import (
	"context"
	"errors"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/proxy/backend"
	"github.com/wheelmq/wheelmq/proxy/convert"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// CheckPublish returns the refusal of a broker group that would not let a client send to a topic.
func (d *Direct) CheckPublish(ctx context.Context, c *signature.Client, broker, topic string) error {
	return d.check(ctx, c, broker, topic, remoting.RecallMessage)
}

// CheckRead returns the refusal of a broker group that would not show a client the messages of a topic.
func (d *Direct) CheckRead(ctx context.Context, c *signature.Client, broker, topic string) error {
	return d.check(ctx, c, broker, topic, remoting.QueryMessage)
}

// homeCheckTime is how long a silent group delays a send with a key.
const homeCheckTime = time.Second

// checkHomes returns the refusal of any broker group at which a send with a key could end. The group that gets the send
// passes it on to the key's home as its own request. A group that does not answer in time is not checked.
func (d *Direct) checkHomes(ctx context.Context, c *signature.Client, topic *backend.Topic, send *convert.Send) error {
	if c == nil || len(topic.Shares) < 2 {
		return nil
	}
	_, dedups := message.PropertyGet(send.Properties, message.PropertyDedupKey)
	if !dedups && !topic.DedupsRetries && message.NamedRequest(send.Properties) == nil {
		return nil
	}
	for _, broker := range topic.Brokers() {
		one, cancel := context.WithTimeout(ctx, homeCheckTime)
		err := d.CheckPublish(one, c, broker.Name(), topic.Name)
		cancel()
		if refusesUser(err) {
			return err
		}
	}
	return nil
}

func refusesUser(err error) bool {
	return errors.Is(err, backend.ErrClientRefused) || errors.Is(err, backend.ErrServerRefused)
}

// check sends a request that has the field for the permission check and too few to be executed. A nil client may do everything.
func (d *Direct) check(ctx context.Context, c *signature.Client, name, topic string, code int32) error {
	if c == nil {
		return nil
	}
	broker, err := d.service.broker(ctx, topic, name, v2.Code_INTERNAL_ERROR)
	if err != nil {
		return err
	}
	r := backend.NewRequest(nil, code, nil)
	defer r.Free()
	r.For = c
	r.Header.String("topic", topic)
	if err := broker.Serve(ctx, r); err != nil {
		return err
	}
	if err := r.Err(); refusesUser(err) {
		return err
	}
	return nil
}
