package main

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/admin/explain"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestEveryView_MarksWhatWaitsForADeletedTopic(t *testing.T) {
	t.Parallel()
	l, a, _ := newOrdersLab(t)
	var old []admin.Sent
	for _, flags := range []string{"--in 1h", "--level 18", "--in 1h -p WMQ_TIMER_KEY=old -p WMQ_REPEAT=@hourly"} {
		old = append(old, printed[admin.Sent](l, "send orders x "+flags))
	}
	l.expect(0, "", "topics delete orders --yes")
	l.topic("orders")
	young := printed[admin.Sent](l, "send orders x --in 1h -p WMQ_TIMER_KEY=young")

	const sentence, badge = "it will be parked, not delivered", "Will be parked: topic deleted"
	for _, sent := range old {
		l.expect(0, sentence, "why "+sent.MsgID)
		l.visit(a, "GET /console/message?id="+sent.MsgID, http.StatusOK, sentence)
	}
	why := output(t, "why "+young.MsgID+l.at)
	assert.False(t, strings.Contains(why, "parked"), "a message of the new topic is explained as %s", why)
	for _, n := range printed[control.NamedPage](l, "timers named list").Timers {
		assert.Equal(t, n.Orphaned != "", n.Key == "old", n)
		assert.Equal(t, len(n.NextRuns()), 1, n)
	}
	l.expect(0, "parked: its topic was deleted", "timers named")
	for page, want := range map[string]int{"delays?span=24h": len(old), "named": 1, "series?topic=orders&key=old": 1} {
		assert.Equal(t, strings.Count(l.visit(a, "GET /console/"+page, http.StatusOK), badge), want, "%s marks this many messages", page)
	}

	l.expect(0, "", "timers named pause orders young")
	l.expect(0, "until resumed", "timers find young")
	paused := printed[control.PendingPage](l, "timers find young").Pending[0]
	assert.Len(t, printed[control.PendingPage](l, "timers list --topic orders --from +1s --key "+paused.MsgID).Pending, 1)
	assert.Contains(t, l.visit(a, "GET /console/message?id="+paused.MsgID, http.StatusOK), `"big">Paused`)
}

func TestWhy_FollowsAResentCopyInsteadOfARetryThatIsParked(t *testing.T) {
	t.Parallel()
	l, a := newLabOfOne(t)
	l.topicOn("broker-a", "orders", "-q 1")
	sent := printed[admin.Sent](l, "send orders x -p INNER_MULTI_DISPATCH=%LMQ%news")
	for _, group := range []string{"billing", "news", "audit"} {
		l.expect(0, "", "groups create "+group)
	}
	failMessage(t, a, "billing", sent.OffsetMsgID, 18)
	failMessage(t, a, "news", sent.OffsetMsgID, 17)
	failMessage(t, a, "audit", sent.OffsetMsgID, -1)
	l.expect(0, "", "topics delete orders --yes")
	l.topicOn("broker-a", "orders", "-q 1")
	l.expect(0, "it will be parked", "why "+sent.MsgID)

	l.expect(0, "", "dlq resend audit --all --to-topic --yes")
	stateIn := func(group string) explain.State {
		groups := printed[explain.Explanation](l, "why "+sent.MsgID).Groups
		return groups[slices.IndexFunc(groups, func(g explain.Group) bool { return g.Group == group })].State
	}
	assert.Equal(t, stateIn("billing"), explain.Stored)

	retry := printed[control.PendingPage](l, "timers list").Pending[1] // the later one is billing's
	l.expect(0, "", "timers reschedule "+retry.ID+" --in 3h")
	assert.Equal(t, stateIn("billing"), explain.Stored, "after its retry was moved")
	l.expect(0, "", "timers cancel "+printed[control.PendingPage](l, "timers list").Pending[1].ID)
	assert.Equal(t, stateIn("billing"), explain.Stored, "after its retry was cancelled")

	commit(t, a, "news", "%LMQ%news", 2)
	l.expect(0, "", "timers fire --all --yes")
	l.await("parked list", "orders")
	assert.Equal(t, stateIn("news"), explain.Consumed, "a reader of the light queue")
}

func TestWhy_FollowsAParkedRetryUntilItIsRedriven(t *testing.T) {
	t.Parallel()
	for _, deleted := range []string{"topics delete orders", "groups delete billing", "topics delete %RETRY%billing"} {
		t.Run(deleted, func(t *testing.T) {
			t.Parallel()
			l, a := newLabOfOne(t)
			l.topicOn("broker-a", "orders", "-q 1")
			sent := printed[admin.Sent](l, "send orders x")
			l.expect(0, "", "groups create billing")
			failMessage(t, a, "billing", sent.OffsetMsgID, 18)
			commit(t, a, "billing", "orders", 1)
			l.expect(0, "", deleted+" --yes")
			l.topicOn("broker-a", "orders", "-q 1")
			l.expect(0, "", "timers fire --all --yes")
			l.await("parked list", "%RETRY%billing")
			l.expect(0, "parked: consumer group billing failed to consume it once, and its retry was parked at", "why "+sent.MsgID)

			l.expect(0, "", "groups create billing")
			l.topicOn("broker-a", "%RETRY%billing", "-q 1") // as a member's heartbeat does
			l.expect(0, "", "parked redrive --all --yes")
			l.await("why "+sent.MsgID, "retried: ")
		})
	}
}

func TestWhy_DoesNotClaimThatAGroupMissedAMessageOfADeletedTopic(t *testing.T) {
	t.Parallel()
	l, a := newLabOfOne(t)
	l.topicOn("broker-a", "orders", "-q 1")
	l.expect(0, "", "groups create billing")
	old := printed[admin.Sent](l, "send orders x")
	commit(t, a, "billing", "orders", 1)
	l.expect(0, "", "topics delete orders --yes")
	l.topicOn("broker-a", "orders", "-q 1")
	commit(t, a, "billing", "orders", 0)
	l.expect(0, "expired: consumer group billing may have consumed it, but can no longer receive it", "why "+old.MsgID)
}
