package main

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/admin/explain"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

func TestLanes_OpenCloseAndShowOnAllGroups(t *testing.T) {
	t.Parallel()
	l, a, b := newOrdersLab(t, "--test-api")
	l.expect(exitNotFound, "billing", "lanes open billing gray")
	l.expect(0, "", "groups create billing --max-retries 3")
	begin := func(group string) {
		commit(t, a, group, "orders", 0)
		commit(t, b, group, "orders", 0)
	}
	begin("billing")
	l.expect(1, "letters, digits", "lanes open billing a.b")
	l.expect(exitNotFound, "gray", "lanes close billing gray")

	// A group is in use on the last broker only, and the first one stays as it is too.
	l.expect(0, "", "groups create billing_eu")
	commit(t, b, "billing_eu", "orders", 0)
	l.expect(1, "--yes", "lanes open billing eu")
	l.visit(a, "POST /console/lane-open?group=billing&base=billing&lane=eu", http.StatusBadRequest, "is in use")
	l.expect(exitNotFound, "eu", "lanes close billing eu")
	l.expect(0, "is open", "lanes open billing eu --yes")
	l.expect(1, "is the lane eu of billing", "lanes open billing us --group billing_eu")
	l.expect(0, "", "lanes close billing eu --wait 2m")
	l.expect(0, "", "groups delete billing_eu --yes")

	l.expect(0, "", "groups create typo --set lane.of=biling --set lane.name=gray")
	l.expect(0, "the base biling of the lane gray does not exist", "lanes")
	l.expect(0, "has subscribed to a topic yet", "lanes")
	l.await("doctor", "the base biling of the lane gray does not exist")

	l.expect(0, "the consumer group billing_gray receives the messages with WMQ_LANE=gray", "lanes open billing gray --idle 2h")
	begin("billing_gray")
	l.expect(0, "retries: at most 3", "groups billing_gray")
	l.expect(0, "lane of billing", "groups")
	sent := printed[admin.Sent](l, "send orders first -p WMQ_LANE=gray")
	l.expect(0, "", "send orders more --count 3 -p WMQ_LANE=gray")
	plain := printed[admin.Sent](l, "send orders plain")
	l.await("lanes", "billing gray billing_gray open 0 4 0 0")
	l.expect(0, "the lane gray of billing is open, with the consumer group billing_gray; waiting: 4", "lag billing")
	l.await("why "+sent.MsgID, "leaves it to the consumer group billing_gray")
	assert.Len(t, printed[explain.Explanation](l, "why "+sent.MsgID).Groups, 2, "want only billing and its lane")
	l.await("why "+plain.MsgID, "the message does not belong to that lane")
	l.await("doctor", "has no member and keeps 4 messages from billing")
	l.expect(exitRefused, "close it first", "groups delete billing_gray --yes")
	l.visit(a, "GET /metrics", http.StatusOK, "wheelmq_lane_open{")

	l.expect(0, "were handed over to billing", "lanes close billing gray --wait 2m")
	l.expect(0, "billing gray billing_gray closed 0 0 0 4", "lanes billing")
	l.await("why "+sent.MsgID, "received it from a closed lane")
	l.await("why "+sent.MsgID, "handed it to billing")
	l.expect(0, "handed-over-to=billing", "tail orders")
	for _, listing := range []string{
		output(t, "tail orders --json --last 5"+l.at), output(t, "export orders"+l.at),
		l.visit(a, "GET /console/download?of=topic&topic=orders&format=jsonl", http.StatusOK),
		l.visit(a, "GET /test/messages?topic=orders", http.StatusOK) + l.visit(b, "GET /test/messages?topic=orders", http.StatusOK),
	} {
		assert.Equal(t, strings.Count(listing, `"WMQ_LANE"`), 4, "%s", listing)
		assert.True(t, !strings.Contains(listing, "__WMQ_FOR"), "%s", listing)
	}
	l.expect(1, "is a closed lane", "offsets reset billing_gray orders --to earliest --yes")

	l.visit(b, "POST /console/lane-open?group=billing&base=billing&lane=a.b", http.StatusBadRequest, "1 to 64 letters")
	l.visit(b, "POST /console/lane-open?group=billing&base=billing&lane=gray", http.StatusOK, "The lane is open.", "Close lane")
	l.visit(a, "GET /console/group?group=billing_gray&tab=lanes", http.StatusOK, "Handed over")

	// The broker group that is down keeps its lane open.
	require.NoError(t, b.cmd.Process.Kill())
	l.expect(exitDown, "except on broker-b, where it may still be open", "lanes close billing gray")
	l.await("lanes", "billing_gray closed")
}

func TestWhy_ExplainsAClosedLanesRetryOnceTheOriginalIsGone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		then     func(l *groupsLab, broker *server, id string)
		laneSays string
	}{
		"closed": {func(*groupsLab, *server, string) {}, "handed it to billing"},
		"made an ordinary group": {func(l *groupsLab, broker *server, _ string) {
			callBroker(l.T, client.Dialer{}, broker, remoting.UpdateAndCreateSubscriptionGroup, nil,
				`{"groupName":"billing_gray","consumeEnable":true,"retryQueueNums":1,"attributes":{"-lane.of":"","-lane.name":"","-lane.state":""}}`)
		}, "handed it to billing"},
		"reopened and resent": {func(l *groupsLab, _ *server, id string) {
			l.expect(0, "", "lanes open billing gray")
			l.expect(0, "", "resend "+id+" --group billing_gray")
			l.await("why "+id, "had it resent")
		}, "had it resent"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, a := newLabOfOne(t)
			id, beforeCopy := handOverARetry(t, l, a)
			c.then(l, a, id)
			l.expect(0, "purged 1 message", "topics purge orders --yes --before "+beforeCopy)
			says := make(map[string]string)
			for _, g := range printed[explain.Explanation](l, "why "+id).Groups {
				says[g.Group] = g.Says
			}
			assert.Equal(t, len(says), 2, "want only billing and its lane: %v", says)
			assert.Contains(t, says["billing"], "received it from a closed lane")
			assert.Contains(t, says["billing_gray"], c.laneSays)
		})
	}
}

// failMessage sends a message back as a consumer does. A negative delay level makes it a dead letter.
func failMessage(t *testing.T, s *server, group, offsetID string, delayLevel int32) {
	t.Helper()
	_, at, _ := message.ParseOffsetID(offsetID)
	callBroker(t, client.Dialer{}, s, remoting.ConsumerSendMsgBack,
		&remoting.ConsumerSendMsgBackRequest{Offset: at, Group: group, DelayLevel: delayLevel, MaxReconsumeTimes: 16}, "")
}

// handOverARetry closes a lane that has failed a message once. It returns a time between the original and the base's copy.
func handOverARetry(t *testing.T, l *groupsLab, a *server) (id, beforeCopy string) {
	l.topicOn("broker-a", "orders", "-q 1")
	for _, group := range []string{"billing", "audit"} {
		l.expect(0, "", "groups create "+group)
		commit(t, a, group, "orders", 0)
	}
	l.expect(0, "", "lanes open billing gray")
	sent := printed[admin.Sent](l, "send orders first -p WMQ_LANE=gray")
	l.await("why "+sent.MsgID, "leaves it to")
	failMessage(t, a, "billing_gray", sent.OffsetMsgID, 1)
	commit(t, a, "billing_gray", "orders", 1)
	beforeCopy = time.Now().UTC().Format("2006-01-02T15:04:05.000Z")
	l.await("why "+sent.MsgID, "the next attempt is in its retry topic")
	l.expect(0, "", "lanes close billing gray --wait 2m")
	l.await("why "+sent.MsgID, "received it from a closed lane")
	return sent.MsgID, beforeCopy
}

// The copy that a lane hands over has no light queues, and neither has its resent dead letter.
func TestWhy_DoesNotExpectALightQueuesReaderToReadAResentHandOver(t *testing.T) {
	t.Parallel()
	l, a := newLabOfOne(t)
	l.topicOn("broker-a", "orders", "-q 1")
	l.expect(0, "", "groups create billing")
	l.expect(0, "", "groups create news")
	commit(t, a, "billing", "orders", 0)
	l.expect(0, "", "lanes open billing gray")
	sent := printed[admin.Sent](l, "send orders first -p WMQ_LANE=gray -p INNER_MULTI_DISPATCH=%LMQ%news")
	l.await("why "+sent.MsgID, "leaves it to")
	failMessage(t, a, "news", sent.OffsetMsgID, 1)
	commit(t, a, "news", "%LMQ%news", 1)
	l.await("why "+sent.MsgID, "the next attempt is in its retry topic")
	commit(t, a, "news", "%RETRY%news", 1)

	l.expect(0, "", "lanes close billing gray --wait 2m")
	l.await("why "+sent.MsgID, "received it from a closed lane")
	records := printed[explain.Explanation](l, "why "+sent.MsgID).Records
	failMessage(t, a, "billing", records[len(records)-1].OffsetMsgID, -1)
	l.expect(0, "", "dlq resend billing --all --to-topic --yes")

	states := make(map[string]explain.State)
	for _, g := range printed[explain.Explanation](l, "why "+sent.MsgID).Groups {
		states[g.Group] = g.State
	}
	assert.Equal(t, states["billing"], explain.Stored)
	assert.Equal(t, states["news"], explain.Consumed)
}

func TestDrainDisplay_NamesALaneThatOnlyHandsOver(t *testing.T) {
	var out strings.Builder
	d := drainDisplay{out: &out, bar: newProgress(&out, "drained")}
	stuck := remoting.DrainStatus{Unconsumed: 1, Consumers: []remoting.Backlog{{Group: "g_gray", Lane: "gray"}}}
	for _, now := range []int64{0, drainReportMs, 2 * drainReportMs} {
		d.show(&stuck, now)
	}
	assert.Contains(t, out.String(), "the lane gray with the consumer group g_gray has not finished")
}

func TestLanes_CloseDoesNotPassACappedCountOffAsExact(t *testing.T) {
	l := admin.Lane{Status: lane.Status{State: lane.Closing, Waiting: 99_994, More: true}}
	assert.Contains(t, closedText(&l, ""), ": at least 99994 messages")
}
