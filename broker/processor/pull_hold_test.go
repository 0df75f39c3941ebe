package processor_test

import (
	"fmt"
	"strconv"
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// held is the change that makes a pull wait for seconds.
func held(seconds int, subscription string) ext {
	return ext{"sysFlag": "6", "suspendTimeoutMillis": strconv.Itoa(seconds * 1000), "subscription": subscription}
}

// answered waits for the answer to a held request.
func answered(t testing.TB, c *conn) *remoting.Command {
	t.Helper()
	var sent []remoting.Command
	await.Until(t, "the answer", func() bool {
		sent = c.take()
		return len(sent) > 0
	})
	require.Equal(t, len(sent), 1)
	require.Equal(t, sent[0].Opaque, 7)
	return &sent[0]
}

// exchange is request, and waits for a reply that is deferred.
func exchange(t testing.TB, routes []remoting.Route, code int32, fields ext, body string) *remoting.Command {
	t.Helper()
	c := &conn{}
	if reply := request(t, routes, c, code, fields, body); reply != nil {
		return reply
	}
	return answered(t, c)
}

func TestHeldPullIsWokenByAMatch(t *testing.T) {
	l := parallelLab(t)
	l.put("T", 0, "a", "before")
	c := &conn{id: 1}
	require.Equal(t, l.pull(c, 1, held(15, "a")), nil)
	l.put("T", 0, "b", "other tag")
	l.put("T", 1, "a", "other queue")
	require.Equal(t, l.polls.Waiting(), 1, "pulls wait")
	l.put("T", 0, "a", "wanted")
	wantPulled(t, answered(t, c), remoting.Success, "FOUND", 3, 0, 3, "wanted")
}

func TestHeldPullTimesOutOnTime(t *testing.T) {
	l := parallelLab(t)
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
	wantPulled(t, answered(t, idle), remoting.PullNotFound, "OFFSET_OVERFLOW_ONE", 1, 0, 1)
	l.put("T", 1, "a", "not wanted")
	l.wire.Set(1_005_000)
	wantPulled(t, answered(t, passed), remoting.PullRetryImmediately, "NO_MATCHED_MESSAGE", 1, 0, 1)
}

func TestShortPollingIsASecond(t *testing.T) {
	l := parallelLab(t, func(o *processor.PullOptions) { o.LongPolling = false })
	c := &conn{id: 1}
	l.pull(c, 0, held(15, "*"))
	await.Until(t, "the deadline", func() bool {
		at, armed := l.wire.Next()
		return armed && at == 1_001_000
	})
	l.wire.Set(1_001_000)
	wantPulled(t, answered(t, c), remoting.PullNotFound, "NO_MATCHED_LOGIC_QUEUE", 0, 0, 0)
}

func TestHeldPullDoesNotCommitTwice(t *testing.T) {
	l := parallelLab(t)
	c := &conn{id: 1}
	l.pull(c, 0, ext{"sysFlag": "7", "suspendTimeoutMillis": "15000", "commitOffset": "3"})
	l.offsets.Commit([]byte("g"), []byte("T"), 0, 8)
	l.put("T", 0, "", "x")
	answered(t, c)
	assert.Equal(t, l.offsets.Query([]byte("g"), []byte("T"), 0), 8)
}

func TestClosedConnectionsPullIsDropped(t *testing.T) {
	l := parallelLab(t)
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
	l := parallelLab(t)
	for i := range 200 {
		c := &conn{id: uint64(i)}
		var sent sync.WaitGroup
		sent.Go(func() { l.put("T", 0, "", fmt.Sprint(i)) })
		reply := l.pull(c, int64(i), held(3600, "*"))
		sent.Wait()
		if reply == nil {
			reply = answered(l.t, c)
		}
		wantPulled(t, reply, remoting.Success, "FOUND", int64(i+1), 0, int64(i+1), fmt.Sprint(i))
	}
}

func TestHeldPullFollowsANewSubscription(t *testing.T) {
	l := parallelLab(t)
	c := l.join(client.Clustering, "T", "old", 5)
	c.take()
	l.pull(c, 0, ext{"sysFlag": "2", "suspendTimeoutMillis": "15000", "subVersion": "5"})
	l.joinOn(c, client.Clustering, "T", "new", 4) // the client's clock was set back
	l.put("T", 0, "new", "wanted")
	l.put("T", 0, "old", "not wanted")
	wantPulled(t, answered(t, c), remoting.Success, "FOUND", 2, 0, 2, "wanted")
}

func TestColdPullIsSentToASlave(t *testing.T) {
	l := parallelLab(t, func(o *processor.PullOptions) { o.Limits.HotBytes, o.SlaveRead = 2000, true })
	l.groups["g"].WhichBrokerWhenConsumeSlowly = 2
	l.putMany(100, "", "x")
	c := &conn{id: 1}
	assert.Equal(t, field(l.pull(c, 0, nil), "suggestWhichBrokerId"), "2", "cold")
	assert.Equal(t, field(l.pull(c, 99, nil), "suggestWhichBrokerId"), "0", "hot")
}
