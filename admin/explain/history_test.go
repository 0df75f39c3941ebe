package explain

import (
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/broker/schedule"
	"github.com/wheelmq/wheelmq/internal/disk/priority"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

func record(topic string, retries int32, properties ...string) admin.Message {
	m := admin.Message{Topic: topic, ReconsumeTimes: retries, Properties: map[string]string{}}
	for i := 0; i < len(properties); i += 2 {
		m.Properties[properties[i]] = properties[i+1]
	}
	return m
}

func TestHistory_WhatWaitsUntilItsCopyIsThere(t *testing.T) {
	t.Parallel()
	delayed := record(message.TopicSchedule, 0, message.PropertyRealTopic, "orders")
	h := historyOf([]admin.Message{delayed})
	assert.True(t, h.waiting != nil && h.visible == nil && h.topic == "orders", "before: %+v", h)
	h = historyOf([]admin.Message{delayed, record("orders", 0)})
	assert.Equal(t, h.waiting, nil, h)
	assert.NotEqual(t, h.visible, nil, h)
}

func TestHistory_Retries(t *testing.T) {
	t.Parallel()
	retry := func(n int32) admin.Message {
		return record(message.TopicSchedule, n, message.PropertyRealTopic, message.PrefixRetry+"g")
	}
	h := historyOf([]admin.Message{record("orders", 0), retry(1), record(message.PrefixRetry+"g", 1), retry(2)})
	assert.True(t, h.replay("g").waiting == h.waiting && h.replay("g").retry != nil && h.waiting.ReconsumeTimes == 2 && h.topic == "orders", "got %+v", h)
	h = historyOf([]admin.Message{record("orders", 0), retry(1), record(message.PrefixDLQ+"g", 16)})
	assert.True(t, h.replay("g").dead != nil, "got %+v", h)
	other := record(message.TopicSchedule, 1, message.PropertyRealTopic, message.PrefixRetry+"other")
	h = historyOf([]admin.Message{record("orders", 0), retry(1), other})
	assert.DeepEqual(t, h.failedGroups(), []string{"g", "other"})
	assert.Equal(t, target(h.replay("g").waiting), message.PrefixRetry+"g")
}

// A pop's retry topic has the topic behind the group, with one of two signs between.
func TestHistory_RetriesOfPops(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"my_group_orders", "my_group+orders", "my_group_%LMQ%news"} {
		h := historyOf([]admin.Message{record("orders", 0), record(message.PrefixRetry+name, 1)})
		assert.True(t, h.replay("my_group").retry != nil, "%s: got %+v", name, h.events)
	}
	h := historyOf([]admin.Message{record(message.PrefixRetry+"g+t+u", 1, message.PropertyOriginGroup, "g+t")})
	assert.True(t, h.replay("g+t").retry != nil, "got %+v", h.events)
}

func TestHistory_CancelsAndParkedMessages(t *testing.T) {
	t.Parallel()
	timer := record(message.TopicTimer, 0, message.PropertyRealTopic, "orders")
	recall := record(message.TopicTimer, 0, message.PropertyRealTopic, "orders", message.PropertyTimerDelUniqKey, "orders_ID")
	operator := record(message.TopicTimer, 0, message.PropertyRealTopic, "orders", message.PropertySupersedes, "1800000000:4096:1024:0")
	again := record(message.TopicTimer, 0, message.PropertyRealTopic, "orders", message.PropertySupersedes, "1800000000:4096:1024:1")
	for _, cancel := range []admin.Message{recall, operator} {
		h := historyOf([]admin.Message{timer, cancel})
		assert.True(t, h.recall != nil && h.topic == "orders", "got %+v", h)
	}
	h := historyOf([]admin.Message{timer, again})
	assert.True(t, h.recall == nil && h.waiting != nil, "another instant: got %+v", h)
	parked := record(message.TopicParked, 0, "PARK_TOPIC", "orders")
	if h := historyOf([]admin.Message{timer, parked}); h.parked == nil || h.waiting != nil || h.topic != "orders" {
		t.Errorf("got %+v", h)
	}
	h = historyOf([]admin.Message{timer, parked, record("orders", 0)})
	assert.True(t, h.parked == nil && h.visible != nil, "driven again: got %+v", h)
}

func TestWaitsUntil(t *testing.T) {
	t.Parallel()
	levels := require.Value(schedule.ParseLevels(schedule.DefaultLevels))(t)
	const now = 1_800_000_000_000
	level := record(message.TopicSchedule, 0)
	level.QueueID, level.StoreMs = 4, now-19_000
	own := record(message.TopicSchedule, 0, message.PropertyDueMs, "1800000041000")
	own.QueueID = 4
	timer := record(message.TopicTimer, 0, message.PropertyTimerOutMs, "1800000005000")
	late := record(message.TopicTimer, 0, message.PropertyTimerDeliverMs, "1799999940000")
	for want, m := range map[string]admin.Message{
		"level 5, queue 4, due 2027-01-15T08:00:41.000Z, in 41s":  level,
		"level 5, queue 4, due 2027-01-15T08:00:41.000Z, in 41s ": own,
		"due 2027-01-15T08:00:05.000Z, in 5s":                     timer,
		"overdue: due 2027-01-15T07:59:00.000Z, 1m0s ago: the broker's delay service is behind, or the topic is temporarily rejecting it": late,
	} {
		says, _ := waitsUntil(&m, &delays{levels: levels}, now, serviceBehind)
		assert.False(t, says != want && says+" " != want, "got %q, want %q", says, want)
	}
	says, due := waitsUntil(&admin.Message{Topic: message.TopicTimer}, &delays{levels: levels}, now, serviceBehind)
	assert.True(t, due == 0 && says != "", "got %q, %d", says, due)
}

func TestSlowDisk_ConcernsOnlyTheLateService(t *testing.T) {
	level, timer := &admin.Message{Topic: message.TopicSchedule}, &admin.Message{Topic: message.TopicTimer}
	for _, c := range []struct {
		delays       delays
		level, timer bool
	}{
		{delays{levelsCause: "level 3: " + priority.SlowDisk}, true, false},
		{delays{timersCause: priority.SlowDisk}, false, true},
		{delays{levelsCause: "level 3: the disk is full", timersCause: "timerWheelEnable is false"}, false, false},
	} {
		assert.Equal(t, [2]bool{c.delays.slowDisk(level), c.delays.slowDisk(timer)}, [2]bool{c.level, c.timer}, "%+v", c.delays)
	}
}

func TestWaitsUntil_WhereNothingIsDelivered(t *testing.T) {
	t.Parallel()
	const now = 1_800_000_000_000
	off := &delays{broker: "broker-a", table: map[string]string{"scheduleMessageEnable": "false", "timerWheelEnable": "false"}}
	level := record(message.TopicSchedule, 0, message.PropertyDueMs, "1800000041000")
	late := record(message.TopicTimer, 0, message.PropertyTimerDeliverMs, "1799999940000")
	for want, m := range map[string]admin.Message{
		"level 1, queue 0, due 2027-01-15T08:00:41.000Z, in 41s; delivery is disabled: scheduleMessageEnable is false on broker-a": level,
		"overdue: due 2027-01-15T07:59:00.000Z, 1m0s ago; delivery is disabled: timerWheelEnable is false on broker-a":             late,
	} {
		says, _ := waitsUntil(&m, off, now, serviceBehind)
		assert.Equal(t, says, want)
	}
}

func TestHistory_FollowsUndoAndResend(t *testing.T) {
	t.Parallel()
	h := historyOf([]admin.Message{
		record(message.TopicTimer, 0, message.PropertySupersedes, "1:2:2:0"),
		record(message.TopicTimer, 0, message.PropertyRealTopic, "orders", message.PropertyJob, "2:3"),
		record("orders", 0), record("%DLQ%g", 1), record("%RETRY%g", 0),
	})
	assert.Equal(t, h.recall, nil, h)
	assert.Equal(t, h.replay("g").dead, nil, h)
}

func TestHistory_KeepsOtherGroupsDeadLettersWhenALiteMessageIsResent(t *testing.T) {
	t.Parallel()
	records := []admin.Message{record("orders", 0), record("%DLQ%resent", 1), record("%DLQ%other", 1), record("orders", 0, message.PropertyJob, "7:1")}
	for i := range records {
		records[i].LiteTopic, records[i].CommitLogOffset = "u1", int64(i)
	}
	h := historyOf(records)
	assert.Equal(t, h.replay("resent").dead, nil)
	assert.Equal(t, h.replay("other").dead, &records[2])
}

func TestHistory_KeepsTheLiteRecordWhenAResentCopyEntersNoLiteTopic(t *testing.T) {
	t.Parallel()
	queue := lightname.OfLite("orders", "u1")
	records := []admin.Message{
		record("orders", 0, lightname.PropertyNames, queue, lightname.PropertyOffsets, "5"), record("orders", 0, message.PropertyJob, "7:1"),
	}
	records[0].LiteTopic, records[1].LiteTopic = "u1", "u1"
	lite := historyOf(records).lite
	assert.True(t, lite != nil && lite.Topic == queue && lite.QueueOffset == 5, "got %+v", lite)
}

// The group's offset has passed the earlier retry, which it did not consume.
func TestHistory_ForgetsTheRetryBeforeAParkedOne(t *testing.T) {
	t.Parallel()
	records := []admin.Message{
		record("orders", 0), record("%RETRY%g", 1), record("%RETRY%other", 1),
		record(message.TopicSchedule, 2, message.PropertyRealTopic, "%RETRY%g"), record(message.TopicParked, 2, park.PropertyTopic, "%RETRY%g"),
	}
	h := historyOf(records)
	assert.Equal(t, h.replay("g").retry, nil)
	assert.Equal(t, h.replay("other").retry, &records[2])
}

func TestHistory_FindsTheRetryThatAClosedLaneParked(t *testing.T) {
	t.Parallel()
	records := []admin.Message{
		record("orders", 0), record("%RETRY%g_gray", 1), record("%RETRY%other", 1),
		record(message.TopicParked, 1, park.PropertyTopic, "%RETRY%g", lane.PropertyLeft, lane.FormatSource("g_gray", "%RETRY%g_gray", 0, 0)),
	}
	assert.Equal(t, historyOf(records).replay("g_gray").parking.Message, &records[3])
	assert.Equal(t, historyOf(records).replay("other").parking.Message, nil)
	assert.Equal(t, historyOf(append(records, record("%RETRY%g", 1))).replay("g_gray").parking.Message, nil, "after a redrive")
}

func TestReplay_KeepsTheGroupsApart(t *testing.T) {
	t.Parallel()
	waiting := func(group string) admin.Message {
		return record(message.TopicSchedule, 1, message.PropertyRealTopic, message.PrefixRetry+group)
	}
	for rule, other := range map[string]admin.Message{
		"another group's retry waits":     waiting("other"),
		"another group's retry is parked": record(message.TopicParked, 1, park.PropertyTopic, "%RETRY%other"),
		"another group's retry is moved":  record(message.TopicTimer, 1, message.PropertyRealTopic, "%RETRY%other", message.PropertyJob, "to:5:a"),
		"another group's retry is cancelled": record(message.TopicTimer, 1,
			message.PropertyRealTopic, "%RETRY%other", message.PropertySupersedes, "1:2:2:0"),
		"the ID is sent again with a delay": record(message.TopicTimer, 0, message.PropertyRealTopic, "orders"),
	} {
		t.Run("a retry still waits when "+rule, func(t *testing.T) {
			records := []admin.Message{record("orders", 0), waiting("g"), other}
			assert.Equal(t, historyOf(records).replay("g").wait, wait{waiting: &records[1]})
		})
	}
	t.Run("only a later retry of the base is the redrive of what a lane parked", func(t *testing.T) {
		records := []admin.Message{
			record("orders", 0), record("%RETRY%g", 1), record("%RETRY%g_gray", 1),
			record(message.TopicParked, 1, park.PropertyTopic, "%RETRY%g", lane.PropertyLeft, lane.FormatSource("g_gray", "%RETRY%g_gray", 0, 0)),
			record(message.TopicParked, 2, park.PropertyTopic, "%RETRY%other"),
		}
		assert.Equal(t, historyOf(records).replay("g_gray").parking.Message, &records[3])
	})
}

func TestHistory_TakesAMoveForNoCancel(t *testing.T) {
	sent := admin.Message{Topic: message.TopicTimer, Broker: "b"}
	arrived := admin.Message{Topic: message.TopicTimer, Broker: "a", Properties: map[string]string{message.PropertyJob: "from:1:2:3"}}
	left := admin.Message{Topic: message.TopicTimer, Broker: "b", Properties: map[string]string{
		message.PropertyJob: "to:5:a", message.PropertySupersedes: "1:2:2:0",
	}}
	// The clocks of two brokers may put the arrival first.
	h := historyOf([]admin.Message{sent, arrived, left})
	assert.True(t, h.recall == nil && h.waiting.Broker == "a", "got %+v", h)
}

func TestEndedBy_NamesTheTransactionThatAnotherGroupHasCommitted(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"A", "A-commit", "A-commit-cancel"} {
		m := record(message.TopicTimer, 0)
		m.MsgID = id
		assert.ContainsAll(t, endedBy(&m), "was cancelled", "by message A from")
	}
}
