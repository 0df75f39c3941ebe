package main

import (
	"net/http"
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/testing/await"
)

func TestPurge_EmptiesAllGroupsAndNamesThoseItMissed(t *testing.T) {
	l, a, b := newLabOfTwo(t)
	l.topic("orders")
	send := func() admin.Sent { return printed[admin.Sent](l, "send orders hello") }
	old := send()
	l.expect(0, "", "send orders hello --count 2") // one to each group
	l.expect(0, "", "send orders later --in 1h")
	l.await("topics purge orders --dry-run", "still pending")
	l.expect(0, "orders would lose 3 messages 1 delayed message is still pending", "topics purge orders --dry-run")
	l.expect(0, "orders has lost 0 messages", "topics purge orders --before -1h")
	l.expect(1, "--before is in the future", "topics purge orders --before +7d")
	l.expect(1, "--before", "topics purge orders --before=")
	l.expect(exitNotFound, "", "topics purge none")
	l.expect(exitRefused, "cannot be purged", "topics purge SCHEDULE_TOPIC_XXXX")

	newest := int64(0)
	for _, q := range printed[topicDetails](l, "topics orders").Queues {
		newest = max(newest, q.LastMs)
	}
	await.Until(t, "the next millisecond", func() bool { return localNow().UnixMilli() > newest+1 })
	young := send()
	l.expect(0, "orders has lost 3 messages", "topics purge orders --before "+strconv.FormatInt(newest+1, 10))
	l.expect(exitNotFound, "", "msg "+old.MsgID)
	l.expect(0, "hello", "msg "+young.MsgID)
	for _, id := range []string{old.MsgID, old.OffsetMsgID} {
		l.await("why "+id, "the topic was purged, or its reserve.time has passed")
	}

	l.expect(0, "", "topics create orders --set reserve.time=2160")
	l.expect(0, "kept for: 90 days", "topics orders")
	l.expect(exitRefused, "reserve.time", "topics create orders --set reserve.time=soon")
	l.visit(b, "GET /console/topic?topic=orders", http.StatusOK, "Kept for", "Purge")
	l.visit(b, "POST /console/purge?topic=orders", http.StatusOK, "This cannot be undone.")
	l.visit(a, "GET /admin/purge?topic=orders", http.StatusOK, `"messages":1`)
	l.visit(a, "POST /admin/purge?topic=orders&storedBefore=", http.StatusBadRequest)
	l.visit(b, "POST /console/purge?topic=orders&confirmed=1", http.StatusOK, "The topic was purged.")
	l.expect(0, "would lose 0 messages", "topics purge orders --dry-run")

	l.expect(0, "", "topics create %DLQ%billing --set reserve.time=90d")
	l.await("topics --all", "%DLQ%billing dead 2 rw")

	l.expect(0, "", "send orders hello --count 2")
	l.expect(exitRefused, "does not move the messages that reserve.time keeps in orders", "drain broker-b --detach")
	b.stop(t)
	l.await("cluster", "no broker of broker-b is registered")
	l.expect(exitDown, "repeat it only with --broker broker-b", "topics purge orders")
	l.expect(0, "would lose 0 messages", "topics purge orders --dry-run --broker broker-a")
}
