package broker

import (
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/internal/plaintext"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

var (
	lagLabels = []string{"topic", "consumer_group", "is_retry", "is_system"}

	lagMessagesDesc = prometheus.NewDesc("rocketmq_consumer_lag_messages",
		"Messages that the group has not committed or acknowledged.", lagLabels, nil)
	lagLatencyDesc = prometheus.NewDesc("rocketmq_consumer_lag_latency_milliseconds",
		"Age of the oldest uncommitted message.", lagLabels, nil)
	lagInFlightDesc = prometheus.NewDesc("rocketmq_consumer_inflight_messages",
		"Uncommitted messages that a member has received.", lagLabels, nil)
	lagReadyDesc    = prometheus.NewDesc("rocketmq_consumer_ready_messages", "Messages that no member has received yet.", lagLabels, nil)
	lagQueueingDesc = prometheus.NewDesc("rocketmq_consumer_queueing_latency_milliseconds",
		"Age of the oldest message that no member has received.", lagLabels, nil)
)

// lagCollector exports consumer lag under RocketMQ's names and labels.
type lagCollector struct{ b *Broker }

// Describe implements prometheus.Collector.
func (c *lagCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range [...]*prometheus.Desc{lagMessagesDesc, lagLatencyDesc, lagInFlightDesc, lagReadyDesc, lagQueueingDesc} {
		ch <- d
	}
}

// lagKey is a group and a topic.
type lagKey struct{ group, topic string }

// lagTotals is a group's lag over the queues of a topic.
type lagTotals struct {
	messages, ready   int64
	latency, queueing int64 // ms
}

// lagQueue is a group's progress in a queue.
type lagQueue struct {
	lagKey
	id                int32
	committed, pulled int64
}

// Collect implements prometheus.Collector.
func (c *lagCollector) Collect(ch chan<- prometheus.Metric) {
	var queues []lagQueue
	c.b.offsets.Each(func(group, topic string, queueID int32, committed, pulled int64) {
		if committed != offset.None && !c.b.groups.System(group) {
			queues = append(queues, lagQueue{lagKey{group, topic}, queueID, committed, pulled})
		}
	})
	now := c.b.NowMillis()
	places := make(map[lagKey]*lagTotals)
	for i := range queues {
		c.add(places, &queues[i], now)
	}
	c.addPopped(places, now)
	for at, b := range places {
		retry := strings.HasPrefix(at.topic, message.PrefixRetry)
		values := []string{at.topic, plaintext.Label(at.group), strconv.FormatBool(retry), "false"}
		for _, m := range [...]struct {
			desc  *prometheus.Desc
			value int64
		}{
			{lagMessagesDesc, b.messages}, {lagLatencyDesc, b.latency}, {lagInFlightDesc, b.messages - b.ready},
			{lagReadyDesc, b.ready}, {lagQueueingDesc, b.queueing},
		} {
			ch <- prometheus.MustNewConstMetric(m.desc, prometheus.GaugeValue, float64(m.value), values...)
		}
	}
}

// add adds one queue to the totals.
func (c *lagCollector) add(places map[lagKey]*lagTotals, q *lagQueue, now int64) {
	stored := c.b.store.Queue([]byte(q.topic), q.id)
	if stored == nil {
		return
	}
	b := places[q.lagKey]
	if b == nil {
		b = new(lagTotals)
		places[q.lagKey] = b
	}
	lowest, end := stored.Min(), stored.Max()
	committed := min(max(q.committed, lowest), end)
	pulled := min(max(q.pulled, committed), end)
	b.messages += end - committed
	b.ready += end - pulled
	b.latency = max(b.latency, c.age(stored, committed, end, now))
	b.queueing = max(b.queueing, c.age(stored, pulled, end, now))
}

// addPopped adds popped, unacknowledged messages. The group's offset is already past them unless they were popped in
// order.
func (c *lagCollector) addPopped(places map[lagKey]*lagTotals, now int64) {
	c.b.pops.Each(func(i pop.Info) {
		if b := places[lagKey{i.Key.Group, i.Key.Topic}]; b != nil {
			b.messages += i.InFlight - i.InOrder
			b.ready -= i.InOrder
		}
	}, now)
}

// age returns the age in ms of the message at offset, or 0 at the end of the queue.
func (c *lagCollector) age(q *store.ConsumeQueue, offset, end, now int64) int64 {
	if offset >= end {
		return 0
	}
	stamp, ok := c.b.store.StoreTimestamp(q, offset)
	if !ok {
		return 0
	}
	return max(0, now-stamp)
}
