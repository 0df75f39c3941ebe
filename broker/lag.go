package broker

import (
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/broker/internal/lag"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wheelmq/wheelmq/broker/offset"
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

// lagTotals is a group's lag over the queues of a topic.
type lagTotals struct {
	messages, inFlight int64
	latency, queueing  int64 // ms
}

// Collect implements prometheus.Collector.
func (c *lagCollector) Collect(ch chan<- prometheus.Metric) {
	c.each(func(group, topic string, t lagTotals) { t.report(ch, group, topic) })
}

// each visits the lag of every group in every topic that has had a message.
func (c *lagCollector) each(visit func(group, topic string, t lagTotals)) {
	withOffsets := make(map[string][]string) // by group
	for _, group := range c.b.Groups() {
		withOffsets[group] = nil
	}
	c.b.offsets.Each(func(group, topic string, _ int32, committed, _ int64) {
		if names := withOffsets[group]; committed != offset.None && (len(names) == 0 || names[len(names)-1] != topic) {
			withOffsets[group] = append(names, topic)
		}
	})
	meter, now := c.b.lagMeter(), c.b.NowMillis()
	for group, names := range withOffsets {
		if c.b.groups.System(group) {
			continue
		}
		for _, topic := range meter.Topics(group, names) {
			if t, stored := c.sum(meter.Queues(group, topic), now); stored {
				visit(group, topic, t)
			}
		}
	}
}

// sum adds up the queues of a topic. stored is false if none of them ever had a message.
func (c *lagCollector) sum(queues []lag.Queue, now int64) (t lagTotals, stored bool) {
	for _, q := range queues {
		if q.Stored == nil {
			continue
		}
		stored = true
		t.messages += q.Messages
		t.inFlight += q.InFlight
		t.latency = max(t.latency, c.age(q.Stored, q.Committed, q.Stored.Max(), now))
		t.queueing = max(t.queueing, c.age(q.Stored, q.Pulled, q.Stored.Max(), now))
	}
	return t, stored
}

func (t lagTotals) report(ch chan<- prometheus.Metric, group, topic string) {
	retry := strings.HasPrefix(topic, message.PrefixRetry)
	labels := []string{topic, plaintext.Label(group), strconv.FormatBool(retry), "false"}
	for _, m := range [...]struct {
		desc  *prometheus.Desc
		value int64
	}{
		{lagMessagesDesc, t.messages}, {lagLatencyDesc, t.latency}, {lagInFlightDesc, t.inFlight},
		{lagReadyDesc, t.messages - t.inFlight}, {lagQueueingDesc, t.queueing},
	} {
		ch <- prometheus.MustNewConstMetric(m.desc, prometheus.GaugeValue, float64(m.value), labels...)
	}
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
