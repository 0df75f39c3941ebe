package proxy

import (
	"cmp"
	"context"
	"errors"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/proxy/backend"
	"github.com/wheelmq/wheelmq/proxy/convert"
	"github.com/wheelmq/wheelmq/proxy/internal/liteset"
	"github.com/wheelmq/wheelmq/remoting"
)

// receiveLite serves a member of a lite group. A push consumer has a receive for each broker. A simple consumer has
// one, which in Java always names the first broker, so it is served from all.
func (r *receive) receiveLite(ctx context.Context) error {
	r.filter = convert.Filter{} // lite topics have no filters
	if err := r.awaitLiteRoom(ctx); err != nil {
		return err
	}
	set := r.client.LiteSet(r.groupName, r.topicName, subscription.LiteOf(r.group).Wildcard)
	if r.kind() == v2.ClientType_LITE_SIMPLE_CONSUMER {
		r.Differences.Use(difference.GRPCLiteSimpleConsumer)
		if brokers := r.route.Readers(); len(brokers) > 1 {
			return r.popLiteAnywhere(ctx, set, brokers)
		}
	}
	return r.popLite(ctx, set, time.Until(r.end))
}

// awaitLiteRoom spends the long poll on waiting while the client holds more than maxLiteRenewNumPerChannel messages.
// After a refusal clients pause for a second.
func (r *receive) awaitLiteRoom(ctx context.Context) error {
	for r.autoRenew {
		limit := r.Config().MaxLiteRenewNumPerChannel
		settled := r.leases.Beyond(r.client.Client, limit)
		if settled == nil {
			break
		}
		if !r.Differences.Use(difference.GRPCLiteWaitsForRoom) {
			return convert.Errorf(v2.Code_FORBIDDEN, "the client holds more than maxLiteRenewNumPerChannel=%d messages", limit)
		}
		select {
		case <-settled:
		case <-time.After(time.Until(r.end)):
			return errNoNewMessage
		case <-ctx.Done():
			return errNoNewMessage
		}
	}
	return nil
}

// popLiteAnywhere pops where there is something. It reports a broker's failure only if no other has a message.
func (r *receive) popLiteAnywhere(ctx context.Context, set *liteset.Set, brokers []backend.Broker) error {
	polling, cancel := context.WithDeadline(ctx, r.end)
	defer cancel()
	var failure error
	for tries := 1; ; tries++ {
		r.source = set.Next(polling, brokers)
		if r.source == nil {
			break
		}
		pop, err := r.takeLite(ctx, set, 0)
		set.Popped(r.source, pop != nil, err)
		if pop != nil {
			defer pop.Free()
			return r.deliver(pop)
		}
		failure = cmp.Or(failure, err)
		if tries >= len(brokers) && polling.Err() != nil {
			break
		}
	}
	return popResult(failure)
}

func (r *receive) popLite(ctx context.Context, set *liteset.Set, wait time.Duration) error {
	pop, err := r.takeLite(ctx, set, wait)
	if pop == nil {
		return popResult(err)
	}
	defer pop.Free()
	return r.deliver(pop)
}

// takeLite pops at r.source, after sending the client's set there if the broker lacks the set. takeLite returns only a request
// that has records; the caller must free the request.
func (r *receive) takeLite(ctx context.Context, set *liteset.Set, wait time.Duration) (*backend.Request, error) {
	room, err := r.room()
	if err != nil {
		return nil, err
	}
	end := time.Now().Add(wait)
	header := &remoting.PopLiteRequest{
		ClientID: []byte(r.client.ClientID), ConsumerGroup: []byte(r.groupName), Topic: []byte(r.topicName),
		MaxMsgNum: min(r.req.BatchSize, int32(room)), InvisibleTime: r.invisibleMs,
	}
	if id := r.req.GetAttemptId(); id != "" {
		header.AttemptID = []byte(id)
	}
	for _, lost := range []bool{false, true} {
		if err := set.Prepare(ctx, r.source, lost); err != nil {
			return nil, err
		}
		wait = max(time.Until(end), 1)
		header.PollTime, header.RepeatsSet = wait.Milliseconds(), !lost
		pop := backend.NewRequest(r.client.Client, remoting.PopLiteMessage, header)
		pop.Poll, pop.Topic = wait, r.topicName
		err = pop.Do(ctx, r.source)
		if err == nil && len(pop.Records) > 0 {
			return pop, nil
		}
		pop.Free()
		if !backend.HasCode(err, remoting.SubscriptionNotExist) {
			break
		}
	}
	if errors.Is(popResult(err), errNoNewMessage) {
		return nil, nil
	}
	return nil, err
}

// translateLite is translate for a lite pop, whose records lie in several lite topics.
func (r *taking) translateLite(pop *backend.Request) ([]delivery, error) {
	var header remoting.PopLiteResponse
	if err := remoting.DecodeHeader(&pop.Response.Ext, &header); err != nil {
		return nil, err
	}
	var deliveries []delivery
	topic := &v2.Resource{Name: r.topicName}
	err := convert.EachRecord(pop.Records, func(record *message.View) (err error) {
		handle := convert.Handle{
			PopTime: header.PopTime, InvisibleMs: header.InvisibleTime, ReviveQueue: int64(header.ReviveQID),
			Broker: r.source.Name(), CommitLogOffset: record.CommitLogOffset,
		}
		handle.LiteTopic, handle.Offset, err = convert.LightOffset(record)
		record.QueueOffset = handle.Offset
		deliveries = append(deliveries, r.newDelivery(topic, record, &handle))
		return err
	})
	for i, count := range convert.LiteCounts(&header, len(deliveries)) {
		if count > 0 {
			*deliveries[i].message.SystemProperties.DeliveryAttempt = count + 1
		}
	}
	return deliveries, err
}
