package proxy

import (
	"context"
	"slices"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/proxy/backend"
	"github.com/wheelmq/wheelmq/proxy/convert"
	"github.com/wheelmq/wheelmq/proxy/lease"
	"github.com/wheelmq/wheelmq/remoting"
)

// delivery is a popped message on its way to the client.
type delivery struct {
	message *v2.Message
	receipt lease.Receipt
}

// deliver sends what a pop has taken. Clients use a batch only when its stream ends well, so after any
// failure the whole batch goes back.
func (r *receive) deliver(pop *backend.Request) error {
	deliveries, err := r.translate(pop)
	if err != nil {
		return err
	}
	if deliveries = slices.DeleteFunc(deliveries, r.discard); len(deliveries) == 0 {
		return convert.Errorf(v2.Code_MESSAGE_NOT_FOUND, "no match message")
	}
	if err = r.hold(deliveries); err == nil {
		err = r.write(r.client, pop, func() error { return r.send(convert.OK, deliveries) })
	}
	if err == nil {
		return nil
	}
	r.Differences.Use(difference.GRPCMessagesGivenBack)
	if (r.group.ConsumeMessageOrderly || r.lite()) && !r.client.Connected() {
		// RocketMQ's broker counts every ordered pop, so the client's other polls must not take the batch in turn.
		r.client.Client.DropPolls()
	}
	for _, d := range deliveries {
		r.leases.End(&d.receipt)
		ctx, cancel := r.detached()
		r.leases.GiveBack(ctx, &d.receipt, true)
		cancel()
	}
	return err
}

// detached returns the context of a request that must not end with the call.
func (r *receive) detached() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(r.stream.Context()), defaultRequestTimeout)
}

func (r *receive) translate(pop *backend.Request) ([]delivery, error) {
	if r.lite() {
		return r.translateLite(pop)
	}
	popped := convert.Popped{Broker: r.source.Name(), Topic: r.topicName, Group: r.groupName}
	if err := remoting.DecodeHeader(&pop.Response.Ext, &popped.Header); err != nil {
		return nil, err
	}
	deliveries, topic := make([]delivery, 0, len(pop.Records)), &v2.Resource{Name: r.topicName}
	err := convert.EachRecord(pop.Records, func(record *message.View) error {
		handle := popped.Handle(record)
		if count := popped.OrderCount(&handle); count > 0 {
			record.ReconsumeTimes = count
		}
		deliveries = append(deliveries, r.newDelivery(topic, record, &handle))
		return nil
	})
	return deliveries, err
}

func (r *receive) newDelivery(topic *v2.Resource, record *message.View, handle *convert.Handle) delivery {
	m := convert.Message(topic, record)
	m.SystemProperties.ReceiptHandle = new(handle.String())
	return delivery{m, lease.Receipt{Broker: r.source, Topic: r.topicName, Group: r.groupName, Handle: *handle}}
}

// discard settles a message that the client must not get and reports whether d is one: its tag only has
// the hash of a wanted one, or it has used up its attempts.
func (r *receive) discard(d delivery) bool {
	sys := d.message.SystemProperties
	// A dead letter keeps its count. Whoever subscribes to dead letters wants to see it.
	exhausted := sys.GetDeliveryAttempt()-1 > max(r.group.RetryMaxTimes, 0) &&
		(d.receipt.Handle.Retry != 0 || !convert.OfGroup(r.topicName))
	matches := r.filter.Matches(d.message)
	if matches && !exhausted {
		return false
	}
	ctx, cancel := r.detached()
	defer cancel()
	var err error
	if receipt := d.receipt; matches {
		err = receipt.DeadLetter(ctx, nil)
	} else {
		_, err = receipt.Ack(ctx, nil)
	}
	if err != nil {
		r.Log.WithError(err).WithFields(logrus.Fields{"group": r.groupName, "topic": r.topicName, "id": sys.MessageId}).
			Warn("cannot settle a filtered or dead message; it returns after its invisible time")
	}
	return true
}

// hold starts the renewal of a batch, before the client can acknowledge any of it.
func (r *receive) hold(deliveries []delivery) error {
	// Other receives of the client may have filled the room during the poll.
	if _, err := r.room(); err != nil {
		return err
	}
	if r.autoRenew {
		for i := range deliveries {
			r.leases.Hold(r.client.Client, &deliveries[i].receipt)
		}
	}
	if r.client.Ended() { // nobody would release these leases
		return errNoNewMessage
	}
	return r.stream.Context().Err()
}
