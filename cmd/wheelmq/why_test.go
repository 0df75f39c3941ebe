package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

// ask runs a client command against the server.
func (s *server) ask(args ...string) string {
	_, out := execute(append(args, "-n", s.ready.NameServer, "--timeout", await.Patience.String())...)
	return out
}

// missDueTime sends a level message and a timer message and keeps the server down until both are due.
func missDueTime(t *testing.T, seconds int) (restarted *server, ids []string) {
	delay := time.Duration(seconds) * time.Second
	serve := onLoopback("serve", "--store", t.TempDir(), fmt.Sprintf("messageDelayLevel=%ds", seconds))
	s := startServer(t, serve...)
	begin := time.Now()
	for _, flag := range []string{"--level=1", "--in=" + delay.String()} {
		var sent struct{ MsgID string }
		out := s.ask("send", "orders", "x", flag, "--json")
		require.NoError(t, json.Unmarshal([]byte(out), &sent), out)
		ids = append(ids, sent.MsgID)
	}
	s.stop(t)
	stopped := time.Now()
	if stopped.Sub(begin) >= delay {
		return missDueTime(t, 2*seconds) // the machine is slow: they may have been delivered on time
	}
	await.Until(t, "the messages are due", func() bool { return time.Since(stopped) > delay })
	return startServer(t, serve...), ids
}

func TestWhy_NamesTheRestartThatMadeAMessageLate(t *testing.T) {
	t.Parallel()
	s, ids := missDueTime(t, 1)
	for _, id := range ids {
		var out string
		await.Until(t, "the message is delivered", func() bool {
			out = s.ask("why", id)
			return strings.Contains(out, "delivered:")
		})
		t.Log(out)
		for _, want := range []string{" late (due ", "waiting for its due time", "overdue until the broker started"} {
			assert.Contains(t, out, want)
		}
	}
}

func TestWhy_AsksTheBrokerWhetherATimerWaits(t *testing.T) {
	l, _ := newOrdersLab(t)
	dueMs := time.Now().Add(time.Hour).UnixMilli()
	at, later := fmt.Sprint("-p TIMER_DELIVER_MS=", dueMs), fmt.Sprint("-p TIMER_DELIVER_MS=", dueMs+60_000)
	for _, c := range []struct{ first, second, want string }{
		{"--in 1h -p WMQ_TIMER_KEY=a", "--in 5h -p WMQ_TIMER_KEY=a", "cancelled: was replaced or cancelled"},
		{"--in 70h -p WMQ_TIMER_KEY=b", "-p WMQ_TIMER_KEY=b -p WMQ_TIMER_CANCEL=true", "cancelled: was replaced or cancelled"},
		{at, at + " -p TIMER_DEL_UNIQKEY={id}", "cancelled: was cancelled"},
		{at, later + " -p TIMER_DEL_UNIQKEY={id}", "timer: due"},
	} {
		id := printed[admin.Sent](l, "send orders x "+c.first).MsgID
		l.expect(0, "timer: due", "why "+id)
		l.expect(0, "", "send orders x "+strings.ReplaceAll(c.second, "{id}", id))
		l.expect(0, c.want, "why "+id)
	}
}

// onlyTimer returns the ID of the lab's only pending message.
func (l *groupsLab) onlyTimer() string {
	l.await("timers count", "1 in all")
	return printed[control.PendingPage](l, "timers list").Pending[0].ID
}

func TestWhy_KnowsTheEndOfATimerInADeletedTopic(t *testing.T) {
	l, _ := newCopyLab(t)
	delivered := printed[admin.Sent](l, "send orig x --in 1h").MsgID
	l.expect(0, "", "timers fire "+l.onlyTimer())
	l.await("why "+delivered, "stored:")
	replaced := printed[admin.Sent](l, "send orig x --in 1h -p WMQ_TIMER_KEY=a").MsgID
	pending := printed[admin.Sent](l, "send orig x --in 1h -p WMQ_TIMER_KEY=a").MsgID
	l.expect(0, "", "topics delete orig --yes")
	l.expect(0, "expired: cannot be read any more: its topic was deleted", "why "+delivered)
	l.expect(0, "cancelled: was replaced", "why "+replaced)
	l.expect(0, "it will be parked", "why "+pending)
}

func TestWhy_SeesTheOffsetOfAGroupWhoseMembersReadAnotherTopic(t *testing.T) {
	l, a := newCopyLab(t)
	id := printed[admin.Sent](l, "send orig x").MsgID
	l.visit(a, "POST /console/new-group?group=mixed&topic=orig&target=start", http.StatusOK)
	l.visit(a, "POST /api/v1/topics/orig/groups/mixed/receive?tag=other&wait=0s", http.StatusOK)
	member := require.Value(client.Dialer{}.Dial(t.Context(), a.ready.Broker))(t)
	defer member.Close()
	require.Value(member.Call(t.Context(), remoting.HeartBeat, nil, []byte(`{"clientID":"c","consumerDataSet":[{"groupName":"mixed",`+
		`"messageModel":"CLUSTERING","subscriptionDataSet":[{"topic":"copy","subString":"*"}]}]}`)))(t)
	l.expect(0, "consumed: group mixed", "why "+id)
}

func TestWhy_SaysThatARetryWasCancelled(t *testing.T) {
	l, a := newCopyLab(t)
	l.expect(0, "", "groups create billing")
	sent := printed[admin.Sent](l, "send orig x")
	_, offset, err := message.ParseOffsetID(sent.OffsetMsgID)
	require.NoError(t, err)
	l.request(a.ready.Broker, remoting.ConsumerSendMsgBack, "", "group", "billing", "offset", fmt.Sprint(offset), "delayLevel", "18")
	l.expect(0, "once and will retry", "why "+sent.MsgID)
	l.expect(0, "", "timers cancel "+l.onlyTimer())
	l.expect(0, "cancelled: group billing failed to consume it once and will not retry: the retry was cancelled at", "why "+sent.MsgID)
}
