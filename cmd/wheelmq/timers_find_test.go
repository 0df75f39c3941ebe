package main

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/await"
)

func TestTimersFind_TakesEveryKeyAndIDInAllGroups(t *testing.T) {
	t.Parallel()
	l := newGroupsLab(t)
	a := l.join("broker-a")
	l.join("broker-b")
	l.topic("orders")
	l.expect(0, "", "send orders far --count 2 --in 70h -p KEYS=order-1")
	l.expect(0, "", "send orders level --count 2 --level 18 -p KEYS=order-1")
	l.expect(0, "", "send orders named --in 70h -p WMQ_TIMER_KEY=name-1")
	await.Until(t, "the named message at its home", func() bool {
		return len(printed[control.PendingPage](l, "timers list").Pending) == 5
	})
	expectFound := func(text string, want ...string) {
		t.Helper()
		page := printed[control.PendingPage](l, "timers find "+text)
		var got []string
		for _, p := range page.Pending {
			got = append(got, p.ID)
		}
		if !slices.Equal(got, want) || page.Scanned != "" {
			t.Errorf("%s finds %v, want %v; scanned: %q", text, got, want, page.Scanned)
		}
	}
	var withKey []string
	all := printed[control.PendingPage](l, "timers list").Pending
	for _, p := range all {
		if p.Keys == "" {
			expectFound("name-1", p.ID)
		} else {
			withKey = append(withKey, p.ID)
		}
	}
	expectFound("order-1", withKey...)
	for _, p := range all {
		moved := strings.TrimSpace(succeeds(t, strings.Fields("timers reschedule --in 60h "+p.ID+l.at)...))
		for _, text := range []string{p.ID, p.MsgID, p.OffsetMsgID, moved} {
			expectFound(text, moved)
		}
	}
	l.expect(exitNotFound, `no message waits with the key "order-2"`, "timers find order-2")
	l.visit(a, "GET /admin/pending?find=name-1", http.StatusOK, `"total":1`)
	l.visit(a, "GET /admin/pending?find=name-1&key=order-1", http.StatusBadRequest, "either key or find")
	l.visit(a, "GET /console/find?q=order-1", http.StatusOK, "4 messages", "All that match")
	if page := l.visit(a, "GET /console/find?q=name-1", http.StatusOK, "1 message"); strings.Contains(page, "All that match") {
		t.Error("the page offers a job that would not match the name")
	}
}

func TestTimersFind_SaysWhenItReadsAllMessages(t *testing.T) {
	t.Parallel()
	l := newGroupsLab(t)
	a := l.join("broker-a", "messageIndexEnable=false")
	l.expect(0, "", "topics create orders")
	l.await("topics orders", "broker-a")
	l.expect(0, "", "send orders x --in 70h -p WMQ_TIMER_KEY=name-1")
	l.expect(0, "read other messages too: messageIndexEnable is false", "timers find name-1")
	l.visit(a, "GET /console/delays?key=name-1", http.StatusOK, "1 message", "messageIndexEnable is false")
}

func TestWhy_KnowsATimerThatHasOutlivedTheLog(t *testing.T) {
	t.Parallel()
	l, dir := newGroupsLab(t), t.TempDir()
	l.settings = []string{"--store", dir, "maxMessageSize=32768", "mappedFileSizeCommitLog=262144"}
	a := l.join("broker-a")
	l.expect(0, "", "topics create orders")
	l.await("topics orders", "broker-a")
	l.expect(0, "", "send orders far --in 70h -p KEYS=order-1")
	p := printed[control.PendingPage](l, "timers list").Pending[0]
	l.expect(0, "", "send orders "+strings.Repeat("y", 3000)+" --count 100")
	a.stop(t)
	if err := os.Remove(filepath.Join(dir, "commitlog", strings.Repeat("0", 20))); err != nil { // as retention does
		t.Fatal(err)
	}
	l.join("broker-a")
	await.Until(t, "the index of old timers", func() bool {
		code, output := execute(strings.Fields("timers find order-1" + l.at)...)
		return code == 0 && !strings.Contains(output, "no index")
	})
	for _, id := range []string{p.MsgID, p.OffsetMsgID} {
		l.expect(0, p.ID, "timers find "+id)
		l.expect(0, "timer: due", "why "+id)
	}
}
