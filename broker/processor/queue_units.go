package processor

import (
	"fmt"

	"github.com/wheelmq/wheelmq/broker/internal/consume/expiry"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lite"
	"github.com/wheelmq/wheelmq/broker/internal/consume/skipped"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// maxQueueUnits limits a reply so that it fits a frame.
const maxQueueUnits = 65_536

// QueueUnits serves QUERY_CONSUME_QUEUE (321), which returns a queue's units. As an extension, the answer marks the messages
// that the given group has popped and not acknowledged.
type QueueUnits struct {
	Clients onlineGroups
	Store   queueFinder
	Pops    *pop.Service     // may be nil
	Lite    *lite.Service    // may be nil
	Expiry  *expiry.Service  // may be nil
	Skipped *skipped.Tracker // may be nil
	// Differences is required if Pops is set.
	Differences *difference.Set
}

// Routes returns the request codes and their handlers.
func (q *QueueUnits) Routes() []remoting.Route {
	return []remoting.Route{{
		Code: remoting.QueryConsumeQueue, Does: remoting.Reads, Class: remoting.Query, Handler: rpc.Handler(q.units), Since: "4.1",
		Test: "broker/processor/queue_units_test.go",
	}}
}

// queueUnits is the reply's body. This store has no unit extensions, so their fields are omitted.
type queueUnits struct {
	FilterData       string                     `json:"filterData,omitempty"`
	MaxQueueIndex    int64                      `json:"maxQueueIndex"`
	MinQueueIndex    int64                      `json:"minQueueIndex"`
	QueueData        []queueUnit                `json:"queueData"`
	SubscriptionData *remoting.SubscriptionData `json:"subscriptionData,omitempty"`
	// PopInFlightKnown means that a unit without PopInFlight is not in flight.
	PopInFlightKnown bool `json:"popInFlightKnown,omitempty"`
}

type queueUnit struct {
	Eval         bool  `json:"eval"`
	PhysicOffset int64 `json:"physicOffset"`
	PhysicSize   int32 `json:"physicSize"`
	TagsCode     int64 `json:"tagsCode"`
	// PopInFlight is set if the group popped the message and has not acknowledged it.
	PopInFlight *popInFlight `json:"popInFlight,omitempty"`
	// PopAcked and PopDeliveries describe a message of a lite topic or an ordered pop that the group's offset has not passed.
	PopAcked      bool  `json:"popAcked,omitempty"`
	PopDeliveries int32 `json:"popDeliveries,omitempty"`
	// Expiry is set for a single unit whose message has a time to live.
	Expiry *remoting.Expiry `json:"expiry,omitempty"`
	// Skipped is set for a single unit that the group may have missed because of inconsistent subscriptions.
	Skipped *finding.Skipped `json:"skipped,omitempty"`
}

type popInFlight struct {
	PopTime        int64 `json:"popTime"`        // Unix ms
	InvisibleUntil int64 `json:"invisibleUntil"` // Unix ms
}

// units answers code 0 without a body when the queue has nothing at the index, as RocketMQ.
func (q *QueueUnits) units(ex *remoting.Exchange, req *remoting.QueryConsumeQueueRequest) error {
	queue := q.Store.Queue([]byte(req.Topic), req.QueueID)
	if queue == nil {
		return remoting.Errorf(remoting.SystemError, "%d@%s is not exist!", req.QueueID, req.Topic)
	}
	body := queueUnits{MaxQueueIndex: queue.Max(), MinQueueIndex: queue.Min(), QueueData: []queueUnit{}}
	if req.Index < body.MinQueueIndex || req.Index >= body.MaxQueueIndex {
		ex.Reply.Remark = fmt.Sprintf("Index %d of %d@%s is not exist!", req.Index, req.QueueID, req.Topic)
		return nil
	}
	if req.ConsumerGroup != "" {
		body.SubscriptionData = subscribedTo(q.Clients, req.ConsumerGroup, req.Topic)
		body.FilterData = "null"
		if body.SubscriptionData == nil {
			body.FilterData = fmt.Sprintf("%s@%s is not online!", req.ConsumerGroup, req.Topic)
		}
	}
	var err error
	if body.QueueData, err = readUnits(queue, req.Index, int64(req.Count)); err != nil {
		return err
	}
	if req.ConsumerGroup != "" && q.Pops != nil && q.Differences.On(difference.PopInFlightShown) {
		body.PopInFlightKnown = true
		if q.Lite.Parent(req.ConsumerGroup) != "" {
			q.markLite(req, body.QueueData)
		}
		q.markFlights(pop.Key{Group: req.ConsumerGroup, Topic: req.Topic, QueueID: req.QueueID}, req.Index, body.QueueData)
	}
	if req.ConsumerGroup != "" && len(body.QueueData) == 1 {
		body.QueueData[0].Expiry = q.Expiry.Describe(req.ConsumerGroup, queue, req.Index)
		body.QueueData[0].Skipped = q.Skipped.Describe(req.ConsumerGroup, queue, req.Index)
	}
	return encodeBody(ex, &body)
}

func (q *QueueUnits) markFlights(k pop.Key, index int64, units []queueUnit) {
	for i := range units {
		units[i].PopAcked = units[i].PopAcked || q.Pops.AckedAhead(k, index+int64(i))
		if popTime, due, ok := q.Pops.Flight(k, index+int64(i)); ok && q.Differences.Use(difference.PopInFlightShown) {
			units[i].PopInFlight = &popInFlight{PopTime: popTime, InvisibleUntil: due}
		}
	}
}

func (q *QueueUnits) markLite(req *remoting.QueryConsumeQueueRequest, units []queueUnit) {
	for i := range units {
		p := q.Lite.Progress(req.ConsumerGroup, req.Topic, req.Index+int64(i))
		units[i].PopAcked, units[i].PopDeliveries = p.Acked, p.Deliveries
		if p.InFlight && q.Differences.Use(difference.PopInFlightShown) {
			units[i].PopInFlight = &popInFlight{PopTime: p.PopTime, InvisibleUntil: p.EndsAt}
		}
	}
}

// readUnits reads up to count units from an index on.
func readUnits(queue *store.ConsumeQueue, index, count int64) ([]queueUnit, error) {
	count = max(0, min(count, maxQueueUnits, queue.Max()-index))
	list := make([]queueUnit, 0, count)
	var units [unitChunk]store.Unit
	for int64(len(list)) < count {
		n, err := queue.Units(index+int64(len(list)), units[:min(unitChunk, count-int64(len(list)))])
		if err != nil {
			return nil, fmt.Errorf("processor: units of a queue: %w", err)
		}
		if n == 0 {
			break
		}
		for _, u := range units[:n] {
			list = append(list, queueUnit{PhysicOffset: u.CommitLogOffset, PhysicSize: u.Size, TagsCode: u.TagsCode})
		}
	}
	return list, nil
}
