package node_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestMovedKeys_AreFoundByCommitsAndRecalls(t *testing.T) {
	l := startGroups(t, 1)
	a := l.all[0]
	series := []string{"WMQ_TIMER_KEY", "series", "WMQ_REPEAT", "@every 6h", "WMQ_TIMER_KEEP", "true"}
	a.put("old", series...)
	due := a.named()["series"].Due
	handle := fieldOf(a.put("paused", keyed("paused")...), "recallHandle")
	must(a.Control().PauseNamed(t.Context(), "T", "paused"))(t)
	all := append(putKeys(3, "v1", a), "old", "paused")
	halves := []*remoting.Command{
		a.prepare("cancel", "WMQ_TIMER_KEY", "k0", "WMQ_TIMER_CANCEL", "true"),
		a.prepare("paid1", "WMQ_TIMER_KEY", "k1", "WMQ_DEDUP_KEY", "d"),
		a.prepare("paid2", "WMQ_TIMER_KEY", "k2", "TIMER_DELAY_MS", "0"),
		a.prepare("kept", series...),
	}
	b := l.add()
	a.drain("{}")
	l.awaitPending(all, b)
	a.want(0, "root", remoting.RecallMessage, "producerGroup=P topic=T recallHandle="+handle, "")
	for _, half := range halves {
		a.commit(half)
	}
	l.awaitPending([]string{"kept"}, b)
	assert.Equal(t, b.named()["series"].Due, due)
	b.put("again", keyed("k0")...)
	a.commit(halves[0]) // a repeated commit cancels nothing
	l.wantPending([]string{"again", "kept"})
	wantBodies(t, "stored", a.stored("T"), "paid1", "paid2")
}

func TestMovedKeys_AnUndoLeavesWhatWasCancelledAtTheNewHome(t *testing.T) {
	l := startGroups(t, 1)
	a := l.all[0]
	putKeys(3, "v1", a)
	job := a.finishJob(a.startSlowJob(cancelT))
	b := l.add()
	a.createTopic("T", 4)
	b.put("-", "WMQ_TIMER_KEY", "k0", "WMQ_TIMER_CANCEL", "true")
	b.put("paid", "WMQ_TIMER_KEY", "k1")
	b.stop()
	undo := must(a.Control().UndoJob(t.Context(), job.ID, ""))(t)
	assert.Contains(t, a.awaitJob(undo, func(j control.Job) bool { return j.State != bulk.Running }).Error, b.name)
	b.start()
	b.awaitListed("T", 6)
	must(a.Control().ResumeJob(t.Context(), undo.ID, 0, ""))(t)
	assert.Equal(t, a.awaitJob(undo, isDone).Changed, 1)
	l.awaitPending([]string{"v1-2"}, b)
}

func TestMovedKeys_AnUndoIgnoresAnEarlierUseUnderAClockThatIsAhead(t *testing.T) {
	l := startGroups(t, 1)
	a := l.all[0]
	a.stop()
	a.wall = func() time.Time { return time.Now().Add(time.Minute) }
	a.start()
	putKeys(1, "v1", a)
	a.put("-", "WMQ_TIMER_KEY", "k0", "WMQ_TIMER_CANCEL", "true")
	b := l.add()
	a.createTopic("T", 4)
	want := putKeys(1, "v2", b)
	job := b.awaitJob(b.startSlowJob(cancelT), isDone)
	undo := must(b.Control().UndoJob(t.Context(), job.ID, ""))(t)
	require.Equal(t, b.awaitJob(undo, isDone).Changed, 1)
	l.awaitPending(want, b)
}

func TestCancelByID_ReachesEveryGroup(t *testing.T) {
	l, a, b := startTwoGroups(t)
	at := fmt.Sprint(time.Now().Add(time.Hour).UnixMilli())
	cancel := func(body string, more ...string) []string {
		return append(more, "TIMER_DELIVER_MS", at, "TIMER_DEL_UNIQKEY", "ID-"+body)
	}
	for _, body := range []string{"plain", "once", "committed", "open"} {
		a.put(body, "TIMER_DELIVER_MS", at)
		b.put(body, "TIMER_DELIVER_MS", at)
	}
	a.put("-", cancel("plain")...)
	a.put("-", cancel("once", "WMQ_DEDUP_KEY", "d")...)
	a.commit(a.prepare("-", cancel("committed")...))
	a.prepare("-", cancel("open")...)
	a.put("level", cancel("open", "DELAY", "18")...)
	a.put("timeless", "TIMER_DEL_UNIQKEY", "ID-open")
	l.wantPending([]string{"level", "open", "open"})
	wantBodies(t, "stored", b.stored("T"))

	a.put("-", "WMQ_TIMER_KEY", "k") // the groups now remember each other
	b.stop()
	assert.Equal(t, a.try("T", "-", cancel("open")...).Code, remoting.ServiceNotAvailable)

	a.put("here", "TIMER_DELIVER_MS", at)
	a.wantCommit(remoting.ServiceNotAvailable, a.prepare("-", cancel("here")...))
	l.awaitPending([]string{"level"}, a)
}
