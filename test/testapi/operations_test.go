package testapi

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// TestOperations_FitTheContract makes the requests that no other test here makes. The tests of internal/app/httpapi check their effects.
func TestOperations_FitTheContract(t *testing.T) {
	t.Parallel()
	s := startVirtual(t)
	for range 4 {
		s.timer(t, "orders", "x", hour)
	}
	waiting := into[struct{ Pending []struct{ ID string } }](t, s.get(t, "/test/pending?topic=orders&limit=4")).Pending
	pending := func(i int) string { return "pending/" + waiting[i].ID }
	const name = "?topic=orders&key=k"
	for _, request := range []string{
		"GET pending/counts?step=24h", "POST " + pending(0) + "/fire", "DELETE " + pending(1), "POST " + pending(2) + "/reschedule?in=2h",
		"POST clock/advance-to-next", `POST clock/advance {"duration":"3h"}`, `PUT clock/auto-skip {"on":false}`,
		`POST messages {"topic":"orders","body":"AAE=","properties":{"WMQ_TIMER_KEY":"k","WMQ_REPEAT":"@daily"}}`, "GET named?recurring=true",
		"POST named/pause" + name, "POST named/change" + name + "&times=3", "POST named/resume" + name, "DELETE named" + name,
		"GET topics", `PUT groups/g {"maxRetry":3}`, "GET groups", "GET groups/g/lag", "GET groups/g/dlq", "GET history?range=day&topic=orders",
		`POST attributes?topic=orders {"max.send.tps":50,"dedup.retries":true,"message.ttl":"1h"}`, "GET attributes?topic=orders",
		"GET purge?topic=orders", "POST purge?topic=orders", "POST scrub", "GET scrub",
		`POST faults {"id":"slow","code":11,"delayMs":50}`, "GET faults", "DELETE faults/slow", "DELETE faults",
		"PUT snapshots/one", "GET snapshots", "GET snapshots/one", "POST kill", "POST snapshots/one/restore",
	} {
		var body any
		words := strings.Fields(request)
		if len(words) > 2 {
			body = words[2]
		}
		s.ok(t, words[0], "/test/"+words[1], body)
	}
	s.fails(t, "POST", "/test/"+pending(3)+"/fire", nil, 409, "too-late", "too late")
	s.post(t, "/test/reset", nil)
	s.fails(t, "POST", "/test/clock/advance-to-next", nil, 409, "nothing-pending", "nothing is pending")
	s.timer(t, "orders", "x", hour)
	s.fails(t, "POST", "/test/clock/advance-until?idle=true&limit=5s", nil, 409, "limit", "limit")
	s.fails(t, "POST", "/test/clock/advance-to-next?limit=0", nil, 409, "limit", "limit")
	s.post(t, "/test/clock/advance", m{"duration": "1s", "wait": false})
	s.post(t, "/test/clear", nil)
	s.fails(t, "POST", "/test/clock/advance-to-next", nil, 409, "nothing-pending", "nothing is pending")
}

const hour = int64(time.Hour / time.Millisecond)

func (s *server) clock(t *testing.T) clockState {
	t.Helper()
	return into[clockState](t, s.get(t, "/test/clock"))
}

func TestRealClock_IsNotTurned(t *testing.T) {
	t.Parallel()
	s := start(t, "--test-api")
	got := s.clock(t)
	assert.True(t, !got.Virtual && got.NowMs >= beginning, "the clock: %+v", got)
	for _, path := range []string{"/test/clock/advance?duration=2h", "/test/clock/advance-to-next", "/test/clock/advance-until?idle=true"} {
		s.fails(t, "POST", path, nil, 409, "real-clock", "virtual")
	}
	s.fails(t, "PUT", "/test/clock/auto-skip?on=true", nil, 409, "real-clock", "virtual")
}

// timer sends a message that is due in so many ms.
func (s *server) timer(t *testing.T, topic, text string, ms int64) {
	t.Helper()
	s.post(t, "/test/messages", m{"topic": topic, "text": text, "keys": "k" + text + " other", "properties": m{"TIMER_DELAY_MS": fmt.Sprint(ms)}})
}

func TestParked(t *testing.T) {
	t.Parallel()
	s := startVirtual(t)
	for _, text := range []string{"driven", "dropped"} {
		s.timer(t, "orders", text, 1000)
	}
	c := wire.Dial(t, s.Broker)
	const deleteTopic = 215
	c.Call(t, deleteTopic, map[string]string{"topic": "orders"}, nil).Must(t)
	s.post(t, "/test/clock/advance?duration=2s", nil)
	type list struct {
		Total  int
		Parked []struct{ Topic, Service string }
	}
	got := into[list](t, s.get(t, "/test/parked?limit=1"))
	require.DeepEqual(t, got, list{Total: 2, Parked: []struct{ Topic, Service string }{{Topic: "orders", Service: "timer"}}})
	s.fails(t, "POST", "/test/parked/0/redrive", nil, 409, "refused", "does not exist")
	s.ok(t, "PUT", "/test/topics/orders", m{"queues": 4})
	s.post(t, "/test/parked/0/redrive", nil)
	s.ok(t, "DELETE", "/test/parked/1", nil)
	for _, id := range []string{"0", "1", "2", "x"} {
		s.fails(t, "POST", "/test/parked/"+id+"/redrive", nil, 404, "not-found", "")
	}
	s.post(t, "/test/restart", nil)
	assert.Equal(t, into[list](t, s.get(t, "/test/parked")).Total, 0, "parked after a restart")
	messages := into[messageList](t, s.get(t, "/test/messages?topic=orders"))
	require.Len(t, messages.Messages, 1)
	assert.Equal(t, string(messages.Messages[0].Body), "driven")
}

func TestDemoteAndPromote_MoveTheMessagesToTheSlave(t *testing.T) {
	t.Parallel()
	master := start(t, "--test-api")
	master.ok(t, "PUT", "/test/topics/orders?queues=1", nil)
	master.post(t, "/test/messages", m{"topic": "orders", "text": "x"})
	slave := start(t, "--test-api", "--namesrv", master.NameServer, "brokerRole=SLAVE", "brokerId=1")
	suite.Eventually(t, startLimit, "the slave has the log", func() bool {
		s := into[replica.Status](t, master.get(t, "/test/replication"))
		return len(s.Slaves) == 1 && s.Slaves[0].Offset == s.MaxOffset
	})
	s := into[replica.Status](t, master.post(t, "/test/demote", nil))
	assert.Equal(t, s.Role, replica.Slave, "after the demotion: %+v", s)
	s = into[replica.Status](t, slave.post(t, "/test/promote", nil))
	assert.Equal(t, s.Role, replica.Master, "after the promotion: %+v", s)
	assert.Equal(t, slave.total(t, "orders"), 1, "the new master: messages")
}
