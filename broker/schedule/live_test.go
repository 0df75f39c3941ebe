package schedule_test

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

// Concurrent senders overtake each other while the clock moves. Every message is delivered once and never early.
func TestService_ConcurrentSenders(t *testing.T) {
	const senders, each = 8, 500
	l := parallelLab(t)
	var wg sync.WaitGroup
	sent := make(chan struct{})
	for s := range senders {
		wg.Go(func() {
			for i := range each {
				l.append("T", 1+i%2, fmt.Sprintf("%d/%d", s, i))
			}
		})
	}
	go func() { wg.Wait(); close(sent) }()
	for moving := true; moving; {
		select {
		case <-sent:
			moving = false
		default:
			l.clock.Set(l.clock.NowMillis() + 1)
		}
	}
	l.clock.Set(l.clock.NowMillis() + 3000)
	l.await("delivery", func() bool { return l.count("T") >= senders*each })
	due := map[string]int64{}
	require.NoError(t, l.store.Scan(0, func(v *message.View) error {
		if string(v.Topic) == message.TopicSchedule {
			value, _ := message.PropertyGet(v.Properties, message.PropertyDueMs)
			at, err := strconv.ParseInt(string(value), 10, 64)
			due[string(v.Body)] = at
			return err
		}
		return nil
	}))
	wantOnceAndNotEarly(t, l.read("T"), due)
}

// Deleted units are logged as lost, and the rest are delivered.
func TestService_QueueCutUnderIt(t *testing.T) {
	l := parallelLab(t)
	for i := range 5 {
		l.put("T", 2, strconv.Itoa(i))
	}
	l.put("T", 1, "of another level")
	l.awaitAt(1000, "T", 1)
	l.await("five are counted", func() bool { return l.service.PendingOf()["T"] == 5 })
	l.store.Queue([]byte(message.TopicSchedule), 1).SetMin(3)
	l.awaitAt(3000, "T", 3)
	for i, want := range []string{"of another level", "3", "4"} {
		assert.Equal(t, l.read("T")[i].body, want, "message %d", i)
	}
	l.await("progress", func() bool { return l.service.Offsets()[1].Delivered == 5 })
	l.await("what is lost does not count", func() bool { return l.service.PendingOf()["T"] == 0 })
	told := slices.ContainsFunc(l.said.AllEntries(), func(e *logrus.Entry) bool {
		return e.Level == logrus.WarnLevel && e.Data["lost"] == int64(3) && e.Data["level"] == int64(2)
	})
	assert.True(t, told, "the log does not say that three messages of level 2 are lost")
}

// For any file content, the service starts, stays within the queues and finishes.
func FuzzOffsetFile(f *testing.F) {
	for _, seed := range []string{
		"", "{", `{"offsetTable":{"1":3}}`, `{"offsetTable":{1:4,18:0}}`, `{"offsetTable":{"1":99999},"copiesFrom":1}`,
		`{"offsetTable":{"1":5,"2":1},"copiesFrom":77,"pending":{"2":[[1,3],[4,5],[5,5]],"1":[[3,1]]}}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		l := labWith(t)
		l.leaveFiveDeliveredAndFivePending()
		require.NoError(t, os.WriteFile(l.file(), file, 0o600))
		l.open()
		for _, o := range l.service.Offsets() {
			assert.AtLeast(t, o.Delivered, 0, "level %d", o.Level)
			assert.AtMost(t, o.Delivered, o.Max, "level %d", o.Level)
		}
		l.clock.Set(startMs + 100_000)
		l.await("an end", func() bool { _, pending := l.service.Pinned(); return !pending })
	})
}
