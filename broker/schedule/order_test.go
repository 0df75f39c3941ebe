package schedule_test

import (
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/sirupsen/logrus"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/schedule"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

// TestService_ChangedTable sends one message on a level, restarts under another table, sends a
// second one a second later, and looks at which is delivered first, and when.
func TestService_ChangedTable(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		before, after string
		levels        [2]int   // of the two messages
		dues          [2]int64 // ms after the start
	}{
		"lowered":         {"1s 1h", "1s 5s", [2]int{2, 2}, [2]int64{3_600_000, 6000}},
		"raised":          {"1s 5s", "1s 1h", [2]int{2, 2}, [2]int64{5000, 3_601_000}},
		"removed":         {"1s 5s 10s", "1s", [2]int{3, 1}, [2]int64{10_000, 2000}},
		"removed to last": {"1s 5s 10s", "2s", [2]int{3, 9}, [2]int64{10_000, 3000}},
		"added":           {"5s", "5s 1s", [2]int{1, 2}, [2]int64{5000, 2000}},
		"the same":        {"5s", "5s", [2]int{1, 1}, [2]int64{5000, 6000}},
	} {
		t.Run(name, func(t *testing.T) {
			l := parallelLab(t, func(l *lab) { l.table = c.before })
			l.put("T", c.levels[0], "first")
			l.close()
			l.clock.Set(startMs + 1000)
			l.table = c.after
			l.open()
			l.put("T", c.levels[1], "second")
			order := []int{0, 1}
			slices.SortFunc(order, func(a, b int) int { return int(c.dues[a] - c.dues[b]) })
			for n, i := range order {
				due := startMs + c.dues[i]
				l.deliversAt(due, "T", int64(n))
				assert.Equal(t, l.read("T")[n].body, []string{"first", "second"}[i])
				assert.Equal(t, l.read("T")[n].stored, due)
			}
		})
	}
}

// deliversAt checks that exactly one more message arrives at a time, and none a millisecond earlier.
func (l *lab) deliversAt(due int64, topicName string, before int64) {
	l.t.Helper()
	l.clock.Set(due - 1)
	// The store's flushes are armed later than that.
	l.await("arming", func() bool { at, armed := l.clock.Next(); return armed && at == due })
	require.Equal(l.t, l.count(topicName), before, "messages a millisecond before the next is due")
	l.clock.Set(due)
	l.await("delivery", func() bool { return l.count(topicName) == before+1 })
}

// TestService_RemovedLevel_IsListed: tools and the saved offsets show it like the others.
func TestService_RemovedLevel_IsListed(t *testing.T) {
	l := parallelLab(t)
	l.put("T", 3, "in a day")
	l.close()
	l.table = "1s"
	l.open()
	assert.EqualSlices(t, l.service.Offsets(), []schedule.LevelOffset{{Level: 3, Delivered: 0, Max: 1}})
	if e := l.said.LastEntry(); e == nil || e.Data["level"] != int64(3) || e.Data["messages"] != int64(1) {
		t.Errorf("the log says %v, want a warning about level 3", e)
	}
	assert.Equal(t, fmt.Sprint(l.service.Pinned()), "0 true", "at, pending")
	l.awaitAt(86_400_000, "delivery", 1)
	l.await("progress", func() bool { _, pending := l.service.Pinned(); return !pending })
	l.close()
	l.open()
	assert.EqualSlices(t, l.service.Offsets(), []schedule.LevelOffset{{Level: 3, Delivered: 1, Max: 1}})
}

// RocketMQ's records carry no due time. It comes from the queue unit or, after a rebuild, from the level's delay.
func TestService_RecordsOfTheRealBroker(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		tagsCode int64
		due      int64 // ms after the start
	}{
		"as queued":         {startMs + 7000, 7000},
		"after a rebuild":   {message.TagsHash([]byte("TagA")), 3000},
		"without any tags":  {0, 3000},
		"of a negated hash": {-5, 3000},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLabIn(t, t.TempDir())
			l.tagsCode = func(topicName string, props []byte) int64 {
				if topicName == message.TopicSchedule {
					return c.tagsCode
				}
				return schedule.TagsCode(topicName, props)
			}
			l.openUntilTheEnd()
			props := properties(message.PropertyRealTopic, "T", message.PropertyRealQueueID, "2", message.PropertyDelay, "2")
			rec := message.Record{Topic: message.TopicSchedule, QueueID: 1, Body: []byte("x"), Properties: props}
			_, _, err := l.appender.Put(&rec, appender.FromScheduler, nil)
			require.NoError(t, err)
			l.deliversAt(startMs+c.due, "T", 0)
		})
	}
}

// TestService_Kill_ParksNothingTwice: a parked message is a copy like any other.
func TestService_Kill_ParksNothingTwice(t *testing.T) {
	l := parallelLab(t, func(l *lab) {
		l.park = true
		l.missing["Gone"] = true
	})
	for i := range 5 {
		l.put("Gone", 1, strconv.Itoa(i))
		l.put("T", 1, strconv.Itoa(i))
	}
	l.clock.Set(startMs + 1000)
	parked := func() int64 { return l.countIn(message.TopicParked, 0) }
	l.await("parking", func() bool { return parked() == 5 && l.count("T") == 5 })
	l.close()
	l.leave("")
	l.open()
	l.put("Last", 1, "x")
	l.clock.Set(startMs + 10_000)
	l.await("the last message", func() bool { return l.count("Last") == 1 })
	assert.Equal(t, parked(), 5)
	assert.Equal(t, l.count("T"), 5)
}

// hasty is a clock that advances by over half a second on every read.
type hasty struct {
	clock.Real
	looks atomic.Int64
}

func (h *hasty) NowMillis() int64 { return h.Real.NowMillis() + 600*h.looks.Add(1) }

// A long scan logs its progress and finds all copies.
func TestService_LongSearch_TellsHowFar(t *testing.T) {
	l := parallelLab(t)
	const n = 3000
	l.put("T", 3, "in a day")
	for i := range n {
		l.put("T", 1, strconv.Itoa(i))
	}
	l.awaitAt(1000, "delivery", n)
	l.close()
	l.leave("")
	l.wireClock = &hasty{}
	l.open()
	assert.NotEqual(t, l.says(logrus.InfoLevel, "scanning the commit log"), 0, "the log does not say how far the search is")
	assert.Equal(t, l.service.Offsets()[0].Delivered, n)
	assert.Equal(t, l.says(logrus.InfoLevel, "will not be repeated"), 1)
}

// TestLevels_TagsCode rebuilds units of records that this server stored, that RocketMQ
// stored, and that RocketMQ stored of a message which this server had delayed before.
func TestLevels_TagsCode(t *testing.T) {
	t.Parallel()
	levels := schedule.Levels{1000, 5000}
	for name, c := range map[string]struct {
		topic   string
		queueID int32
		props   []string
		want    int64
	}{
		"its own due instant":         {message.TopicSchedule, 0, []string{message.PropertyDueMs, "100700"}, 100_700},
		"the level, of RocketMQ":      {message.TopicSchedule, 1, []string{message.PropertyDelay, "2", message.PropertyTags, "TagA"}, 105_000},
		"an instant of an older stay": {message.TopicSchedule, 1, []string{message.PropertyDueMs, "99999", message.PropertyDelay, "2"}, 105_000},
		"a level that was removed":    {message.TopicSchedule, 7, []string{message.PropertyDelay, "8"}, 105_000},
		"an ordinary topic":           {"T", 1, []string{message.PropertyDueMs, "100700", "TAGS", "TagA"}, message.TagsHash([]byte("TagA"))},
	} {
		v := message.View{Topic: []byte(c.topic), QueueID: c.queueID, StoreTimestamp: 100_000, Properties: properties(c.props...)}
		assert.Equal(t, levels.TagsCode(&v), c.want, name)
	}
}
