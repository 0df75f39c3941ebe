package pop_test

import (
	"fmt"
	"io/fs"
	"testing"

	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

// handOver exports the in-flight messages and restarts without the journal.
func (l *lab) handOver() (bodies []string) {
	l.t.Helper()
	_, order, err := l.service.HandOver(&pop.Handover{Cluster: "C", BrokerName: "broker-a", PrecisionMs: 1000, Put: func(rec *message.Record) error {
		bodies = append(bodies, string(rec.Body))
		for name, want := range map[string]string{message.PropertyTags: "ck", message.PropertyRealTopic: reviveTopic, message.PropertyRealQueueID: "0"} {
			got, _ := message.PropertyGet(rec.Properties, name)
			require.Equal(l.t, string(got), want, name)
		}
		return nil
	}})
	require.NoError(l.t, err)
	l.close()
	require.NoError(l.t, l.disk.Remove("pop"))
	if order != nil {
		require.NoError(l.t, persist.In(l.disk, "config").Save(pop.OrderFile, order))
	}
	l.open()
	return bodies
}

// Exported checkpoints omit acknowledged messages.
func TestHandOver_OfCheckpointsThatAreTakenOver(t *testing.T) {
	l := opened(t)
	for i := range 50 {
		l.send("T", 0, fmt.Sprint(i))
	}
	handles := l.pop(window, 40, 5000)
	for _, h := range handles[:4] {
		l.ack(h)
	}
	l.ack(handles[5])
	_, ok := l.change(handles[6], 60_000)
	require.True(t, ok, "not changed")
	got := l.handOver()
	want := fmt.Sprintf(`{"bm":0,"bn":"broker-a","c":"G","d":[0],"it":5000,"n":1,"pt":%d,"q":0,"ro":0,"rp":"0","so":4,"t":"T"}`, int64(startMs))
	require.Len(t, got, 4)
	require.Equal(t, got[0], want)
	require.Equal(t, l.service.InFlight("G", "T"), 0, "in flight without journal")
	for _, body := range got {
		l.record("ck", body)
	}
	l.settle()
	assert.Equal(t, l.service.InFlight("G", "T"), 35, "in flight")
	l.turn(5000 + 3000)
	back := l.pop(retry, 50, 1000)
	if len(back) != 34 || back[0].body != "4" || back[1].body != "7" || back[33].body != "39" {
		t.Errorf("%d messages come back, the first is %q", len(back), bodies(back))
	}
	wantBodies(t, l.pop(window, 32, 1000), "40 41 42 43 44 45 46 47 48 49")
}

// A block keeps its counts, deadlines and handles through export and import, and is imported once.
func TestHandOver_OfAnOrderThatIsTakenOver(t *testing.T) {
	l := opened(t)
	l.send("T", 0, "a", "b", "c", "d")
	l.popAs(window, 3, 1000, true, "one")
	l.turn(1000)
	handles := l.popAs(window, 3, 5000, true, "two")
	l.ack(handles[0])
	_, ok := l.change(handles[2], 9000)
	require.True(t, ok, "not changed")
	assert.Len(t, l.handOver(), 0, "checkpoints of what was popped in order")
	_, err := l.disk.ReadFile("config/" + pop.OrderFile)
	assert.ErrorIs(t, err, fs.ErrNotExist, "%s is still there", pop.OrderFile)
	for range 2 {
		wantBodies(t, l.popAs(window, 3, 5000, true, "three"), "")
		l.close()
		l.open()
	}
	l.turn(5000)
	wantBodies(t, l.popAs(window, 3, 5000, true, "three"), "")
	assert.True(t, l.ack(handles[1]), "a handle has no effect")
	l.turn(4000)
	again := l.popAs(window, 3, 5000, true, "three")
	wantBodies(t, again, "c d")
	assert.Equal(t, again[0].times, 2)
	assert.Equal(t, again[1].times, 0)
}
