package processor_test

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// held is the change that makes a pull wait for seconds.
func held(seconds int, subscription string) ext {
	return ext{"sysFlag": "6", "suspendTimeoutMillis": strconv.Itoa(seconds * 1000), "subscription": subscription}
}

// answered waits for the answer to a held pull.
func (l *lab) answered(c *conn) *remoting.Command {
	l.t.Helper()
	var sent []remoting.Command
	await.Until(l.t, "the answer of a held pull", func() bool {
		sent = c.take()
		return len(sent) > 0
	})
	require.Equal(l.t, len(sent), 1)
	require.Equal(l.t, sent[0].Opaque, 7)
	return &sent[0]
}

func TestHeldPullIsWokenByAMatch(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.put("T", 0, "a", "before")
	c := &conn{id: 1}
	if reply := l.pull(c, 1, held(15, "a")); reply != nil {
		t.Fatalf("answered with %d at once, want it held", reply.Code)
	}
	l.put("T", 0, "b", "other tag")
	l.put("T", 1, "a", "other queue")
	require.Equal(t, l.polls.Waiting(), 1, "pulls wait")
	l.put("T", 0, "a", "wanted")
	wantPulled(t, l.answered(c), remoting.Success, "FOUND", 3, 0, 3, "wanted")
}

func TestHeldPullTimesOutOnTime(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	idle, passed := &conn{id: 1}, &conn{id: 2}
	l.put("T", 0, "a", "x")
	l.pull(idle, 1, held(3, "*"))
	l.pull(passed, 0, ext{"queueId": "1", "sysFlag": "6", "suspendTimeoutMillis": "5000", "subscription": "b"})
	await.Until(t, "the first deadline", func() bool {
		at, armed := l.wire.Next()
		return armed && at == 1_003_000
	})
	l.wire.Set(1_002_999)
	require.Len(t, idle.take(), 0, "answered before its time")
	l.wire.Set(1_003_000)
	wantPulled(t, l.answered(idle), remoting.PullNotFound, "OFFSET_OVERFLOW_ONE", 1, 0, 1)
	l.put("T", 1, "a", "not wanted")
	l.wire.Set(1_005_000)
	wantPulled(t, l.answered(passed), remoting.PullRetryImmediately, "NO_MATCHED_MESSAGE", 1, 0, 1)
}

func TestShortPollingIsASecond(t *testing.T) {
	t.Parallel()
	l := newLab(t, func(o *processor.PullOptions) { o.LongPolling = false })
	c := &conn{id: 1}
	l.pull(c, 0, held(15, "*"))
	await.Until(t, "the deadline", func() bool {
		at, armed := l.wire.Next()
		return armed && at == 1_001_000
	})
	l.wire.Set(1_001_000)
	wantPulled(t, l.answered(c), remoting.PullNotFound, "NO_MATCHED_LOGIC_QUEUE", 0, 0, 0)
}

func TestHeldPullDoesNotCommitTwice(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	c := &conn{id: 1}
	l.pull(c, 0, ext{"sysFlag": "7", "suspendTimeoutMillis": "15000", "commitOffset": "3"})
	l.offsets.Commit([]byte("g"), []byte("T"), 0, 8)
	l.put("T", 0, "", "x")
	l.answered(c)
	assert.Equal(t, l.offsets.Query([]byte("g"), []byte("T"), 0), 8)
}

func TestClosedConnectionsPullIsDropped(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	c := &conn{id: 1}
	l.pull(c, 0, held(15, "*"))
	c.Close("")
	l.polls.ConnClosed(c.ID())
	assert.Equal(t, l.polls.Waiting(), 0, "pulls wait")
	l.put("T", 0, "", "x")
	assert.Len(t, c.take(), 0, "a closed connection is sent")
}

// TestNothingIsLostBetweenReadAndParking sends while pulls park, again and again.
func TestNothingIsLostBetweenReadAndParking(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	for i := range 200 {
		c := &conn{id: uint64(i)}
		sent := make(chan struct{})
		go func() {
			l.put("T", 0, "", fmt.Sprint(i))
			close(sent)
		}()
		reply := l.pull(c, int64(i), held(3600, "*"))
		<-sent
		if reply == nil {
			reply = l.answered(c)
		}
		wantPulled(t, reply, remoting.Success, "FOUND", int64(i+1), 0, int64(i+1), fmt.Sprint(i))
	}
}

func TestHeldPullFollowsANewSubscription(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	c := l.join(client.Clustering, "T", "old", 5)
	c.take()
	l.pull(c, 0, ext{"sysFlag": "2", "suspendTimeoutMillis": "15000", "subVersion": "5"})
	l.joinOn(c, client.Clustering, "T", "new", 4) // the client's clock was set back
	l.put("T", 0, "new", "wanted")
	l.put("T", 0, "old", "not wanted")
	wantPulled(t, l.answered(c), remoting.Success, "FOUND", 2, 0, 2, "wanted")
}

func TestColdPullIsSentToASlave(t *testing.T) {
	t.Parallel()
	l := newLab(t, func(o *processor.PullOptions) { o.Limits.HotBytes, o.SlaveRead = 2000, true })
	l.groups["g"].WhichBrokerWhenConsumeSlowly = 2
	for i := range 100 {
		l.put("T", 0, "", strconv.Itoa(i))
	}
	c := &conn{id: 1}
	cold, hot := field(l.pull(c, 0, nil), "suggestWhichBrokerId"), field(l.pull(c, 99, nil), "suggestWhichBrokerId")
	assert.Equal(t, cold, "2")
	assert.Equal(t, hot, "0")
}
