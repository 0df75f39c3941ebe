package cases

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// TestSendBack_PicksTheLevel covers a report: 0 means 3 + reconsumeTimes, a positive level is taken and clamped, a
// negative one is the dead letter queue. It runs before the parallel tests, because it counts the schedule queues.
func TestSendBack_PicksTheLevel(t *testing.T) {
	c := dialBroker(t)
	topic, group := newTopic(t, c, 1), suite.Name(t, "group")
	join(t, c, group, topic)
	sent := c.MustSend(t, wire.Send{Topic: topic, Body: []byte("again"), Properties: wire.Properties("TAGS", "a", "KEYS", "k")})
	for _, tc := range []struct{ asked, stored int }{{0, 3}, {1, 1}, {99, 18}} {
		before := c.MaxOffset(t, wire.ScheduleTopic, tc.stored-1)
		wantCode(t, fmt.Sprintf("send back with level %d", tc.asked), c.SendBack(t, group, topic, sent.CommitLogOffset, tc.asked), wire.Success)
		suite.Eventually(t, wire.Timeout, fmt.Sprintf("level %d grows by 1", tc.stored), func() bool {
			return c.MaxOffset(t, wire.ScheduleTopic, tc.stored-1) == before+1
		})
	}
	wantCode(t, "send back with level -1", c.SendBack(t, group, topic, sent.CommitLogOffset, -1), wire.Success)
	for _, copies := range []string{"%DLQ%" + group, "%RETRY%" + group} { // the retry comes after 1 s
		m := pullOne(t, c, copies, 0, 0)
		assert.Equal(t, string(m.Body), "again", copies)
		assert.Equal(t, m.ReconsumeTimes, 1, copies)
		wantFields(t, m.Properties, map[string]string{"RETRY_TOPIC": topic, "ORIGIN_MESSAGE_ID": sent.MsgID, "TAGS": "a", "KEYS": "k"})
	}
}

// TestSendBackThatCannotWork_SaysSo covers a report: a client that is told nothing drops the message.
func TestSendBackThatCannotWork_SaysSo(t *testing.T) {
	c, topic, group := withFilled(t, 1, 0)
	join(t, c, group, topic)
	const beyond = 1 << 45
	answer := c.SendBack(t, group, topic, beyond, 1)
	wantAnswer(t, "send back of nothing", answer, wire.SystemError, fmt.Sprintf("look message by offset failed, %d", int64(beyond)))
	// A group that nobody knows is created, so that the message is not lost.
	unknown := suite.Name(t, "unknown")
	sent := c.MustSend(t, wire.Send{Topic: topic, Body: []byte("again")})
	wantCode(t, "send back of an unknown group", c.SendBack(t, unknown, topic, sent.CommitLogOffset, 1), wire.Success)
	got := c.MustPull(t, wire.Pull{Group: unknown, Topic: "%RETRY%" + unknown, Suspend: wire.Timeout})
	assert.EqualSlices(t, wire.Bodies(got.Messages), []string{"again"}, "the retry topic of the unknown group")
}

// TestQueueLocks_BelongToOneMember covers a report: queues stayed locked after their consumer had stopped.
func TestQueueLocks_BelongToOneMember(t *testing.T) {
	c, topic, group := withFilled(t, 2, 0)
	queues := []wire.Queue{{BrokerName: "broker-a", QueueID: 0, Topic: topic}, {BrokerName: "broker-a", QueueID: 1, Topic: topic}}
	want := func(what string, got []wire.Queue, want ...wire.Queue) {
		t.Helper()
		slices.SortFunc(got, func(a, b wire.Queue) int { return a.QueueID - b.QueueID })
		assert.EqualSlices(t, got, want, what)
	}
	want("first asks", c.Lock(t, group, "first", queues...), queues...)
	want("first asks again", c.Lock(t, group, "first", queues...), queues...)
	want("second asks", c.Lock(t, group, "second", queues...))
	wantCode(t, "second unlocks", c.Unlock(t, group, "second", queues...), wire.Success)
	want("second asks after its own unlock", c.Lock(t, group, "second", queues...))
	want("another group asks", c.Lock(t, suite.Name(t, "other"), "second", queues...), queues...)
	wantCode(t, "first unlocks one", c.Unlock(t, group, "first", queues[1]), wire.Success)
	want("second asks for both", c.Lock(t, group, "second", queues...), queues[1])
	wantCode(t, "first unlocks", c.Unlock(t, group, "first", queues...), wire.Success)
	want("second asks at last", c.Lock(t, group, "second", queues...), queues...)
}

// TestQueueLock_Expires covers a report: what a member that died has locked is free a minute later.
func TestQueueLock_Expires(t *testing.T) {
	suite.Nightly(t)
	c, topic, group := withFilled(t, 1, 0)
	queue := wire.Queue{BrokerName: "broker-a", Topic: topic}
	begun := time.Now()
	require.Len(t, c.Lock(t, group, "first", queue), 1, "first")
	const life = time.Minute
	suite.Eventually(t, life+slow, "second gets the queue", func() bool {
		time.Sleep(500 * time.Millisecond)
		return len(c.Lock(t, group, "second", queue)) == 1
	})
	assert.AtLeast(t, time.Since(begun), await.Shortest(life), "second got it after")
	assert.Len(t, c.Lock(t, group, "first", queue), 0, "first got what is the second's now")
}

// TestLeavingMember_IsNoticedAtOnce covers a report: a group did not notice that members left or joined.
func TestLeavingMember_IsNoticedAtOnce(t *testing.T) {
	watcher := parallelConn(t)
	topic, group := newTopic(t, watcher, 1), suite.Name(t, "group")
	conns := map[string]*wire.Conn{}
	for _, id := range []string{"polite", "rude", "stays"} {
		conns[id] = dialBroker(t)
		conns[id].Heartbeat(t, wire.Member{ClientID: id, Group: group, Subscriptions: map[string]string{topic: "*"}})
	}
	wantMembers(t, watcher, group, "polite", "rude", "stays")
	stays := conns["stays"]
	wantNotification(t, stays, group)

	conns["polite"].MustCall(t, wire.UnregisterClient, map[string]string{"clientID": "polite", "consumerGroup": group}, nil)
	wantMembers(t, watcher, group, "rude", "stays")
	wantNotification(t, stays, group)

	conns["rude"].Close()
	suite.Eventually(t, slow, "a closed connection leaves the group", func() bool {
		ids, _ := watcher.ConsumerIDs(t, group)
		return slices.Equal(ids, []string{"stays"})
	})
	wantNotification(t, stays, group)

	stays.MustCall(t, wire.UnregisterClient, map[string]string{"clientID": "stays", "consumerGroup": group}, nil)
	_, answer := watcher.ConsumerIDs(t, group)
	wantAnswer(t, "members of the empty group", answer, wire.SystemError, "no consumer for this group, "+group)
}

func wantMembers(t *testing.T, c *wire.Conn, group string, want ...string) {
	t.Helper()
	ids, answer := c.ConsumerIDs(t, group)
	wantCode(t, "members", answer, wire.Success)
	slices.Sort(ids)
	assert.EqualSlices(t, ids, want, "members")
}

// wantNotification waits for a change notification and takes the ones that came
// with it.
func wantNotification(t *testing.T, c *wire.Conn, group string) {
	t.Helper()
	f := await.Receive(t, "a notification of the change of "+group, c.Requests())
	assert.Equal(t, f.Code, wire.NotifyIDsChanged, f)
	assert.Equal(t, f.Ext["consumerGroup"], group, f)
	assert.NotEqual(t, f.Flag&wire.FlagOneway, 0, "the notification is not oneway: the broker waits for an answer")
	for quiet := time.After(300 * time.Millisecond); ; {
		select {
		case <-c.Requests():
		case <-quiet:
			return
		}
	}
}

// TestStrayAnswer_IsIgnored shows that a frame marked as an answer to a request
// that the broker never sent neither ends the connection nor gets an answer.
func TestStrayAnswer_IsIgnored(t *testing.T) {
	c := parallelConn(t)
	stray := &wire.Frame{Code: wire.Success, Flag: wire.FlagResponse, Opaque: 77, Remark: strings.Repeat("?", 100)}
	b := require.Value(stray.Encode())(t)
	require.NoError(t, c.Write(b))
	assert.Equal(t, c.MaxOffset(t, suite.Name(t, "topic"), 0), 0, "max offset")
	assert.Equal(t, len(c.Requests()), 0, "the broker sent this many requests")
}

// TestPullBeforeItsHeartbeat is how a push consumer of the Java kind pulls whose heartbeat has not come
// yet: its subscription is not in the request. It looks at the tags of what it gets itself.
func TestPullBeforeItsHeartbeat(t *testing.T) {
	c, topic, group := withFilled(t, 1, 0)
	c.MustSend(t, wire.Send{Topic: topic, Body: []byte("x"), Properties: wire.Properties("TAGS", "a")})
	c.Settle(t, topic, 0, 1)
	pull := func(kind string) *wire.Frame {
		return c.Call(t, wire.PullMessage, map[string]string{
			"consumerGroup": group, "topic": topic, "queueId": "0", "queueOffset": "0", "maxMsgNums": "32", "sysFlag": "2",
			"commitOffset": "0", "suspendTimeoutMillis": "15000", "subVersion": "1796003240101", "expressionType": kind,
		}, nil)
	}
	got := pull("TAG")
	suite.Differs(t, "cases/pull-before-heartbeat", got.Code == wire.Success, got.String())
	wantCode(t, "a pull that filters by SQL", pull("SQL92"), wire.SubscriptionNotExist)
}
