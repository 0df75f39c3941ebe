package main

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestTypedInput_IsReadOrNamed(t *testing.T) {
	l, a := newOrdersLab(t)
	sent := printed[admin.Sent](l, "send orders x --in 1h")
	for _, command := range []string{"timers find ", "msg "} {
		l.expect(0, sent.MsgID, command+strings.ToLower(sent.MsgID))
	}
	l.expect(0, "timer: due", "why "+strings.ToLower(sent.MsgID))
	l.visit(a, "GET /console/message?id="+strings.ToLower(sent.MsgID), http.StatusOK, sent.MsgID)

	l.expect(0, "due later: 1", "import -t orders "+savedAs(t, `{"text":"x","properties":{"DELAY":"18"}}`))
	l.expect(0, "", "topics create steps --type FIFO -q 2")
	l.expect(0, "new messages can overtake", "topics create steps -q 3")

	l.visit(a, "POST /api/v1/topics/orders/messages?property=WMQ_TLL=5s", http.StatusBadRequest, "WMQ_TTL")
	for want, flags := range map[string][]string{
		`reads only "WMQ_TTL"`: {"-p", "wmq_ttl=5m"}, "ends with a blank": {"--tag", " paid"}, "not an empty one": {"--dedup-key", " "},
		`reads only "WMQ_SPREAD"`: {"-p", "WMQ_SPRED=1m"},
	} {
		var said bytes.Buffer
		run(append(strings.Fields("send orders x"+l.at), flags...), new(bytes.Buffer), &said)
		assert.Contains(t, said.String(), want, "%q: the command", flags)
	}
}

func TestLowerCaseID_SelectsItsMessageEverywhere(t *testing.T) {
	l, a := newOrdersLab(t)
	l.topic("%DLQ%billing")
	l.expect(0, "", "groups create billing")
	send := func(line string) (id, typed string) {
		id = printed[admin.Sent](l, "send "+line).MsgID
		return id, strings.ToLower(id)
	}

	id, typed := send("orders stored")
	l.visit(a, "GET /console/topic?topic=orders&key="+typed, http.StatusOK, "stored</")
	l.expect(0, "sent to orders", "resend "+typed)
	l.visit(a, "GET /console/find?q="+typed, http.StatusOK, id)

	_, typed = send("%DLQ%billing x -p RETRY_TOPIC=orders")
	assert.Len(t, printed[control.DeadLetterPage](l, "dlq list billing --key "+typed).DeadLetters, 1, "the dead letters")
	l.expect(0, "1 of 1 message", "dlq resend billing --key "+typed)

	for _, delay := range []string{"--in 1h", "--level 18"} {
		id, typed = send("orders x " + delay)
		l.expect(0, id, "timers list --json --key "+typed)
		l.expect(0, "1 in all", "timers count --key "+typed)
		l.visit(a, "GET /console/delays?key="+typed, http.StatusOK, "change?")
		l.expect(0, "1 of 1 message", "timers reschedule --by 1h --key "+typed)
		l.expect(0, "1 of 1 message", "timers cancel --key "+typed)
	}

	send("orders first --dedup-key once")
	const duplicate = "ABCDEF0123456789ABCDEF0123456789"
	l.expect(0, "", "import -t orders "+savedAs(t, `{"text":"x","msgId":"`+duplicate+`","properties":{"WMQ_DEDUP_KEY":"once"}}`))
	l.await("why "+duplicate, "was dropped")
	l.expect(0, "was dropped", "why "+strings.ToLower(duplicate))
	l.visit(a, "GET /console/message?id="+strings.ToLower(duplicate), http.StatusOK)
}

func TestLowerCaseID_IsNoKeyInUpperCase(t *testing.T) {
	l, a := newOrdersLab(t)
	const key = "ABCDEF0123456789ABCDEF0123456789"
	l.expect(0, "", "send orders x --in 1h --key "+key)
	l.expect(0, "", "send orders x --in 1h -p WMQ_TIMER_KEY="+key)
	typed := strings.ToLower(key)
	l.expect(0, "0 in all", "timers count --key "+typed)
	l.expect(exitNotFound, "", "timers find "+typed)
	l.expect(exitNotFound, "", "timers cancel --key "+typed)
	l.visit(a, "DELETE /api/v1/topics/orders/messages/"+typed, http.StatusNotFound)
	l.expect(0, "1 in all", "timers count --key "+key)
}
