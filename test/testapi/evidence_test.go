package testapi

import (
	"net/http"
	"strings"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/goclient"
)

func (s *server) total(t *testing.T, topic string) int {
	t.Helper()
	return into[messageList](t, s.get(t, "/test/messages?topic="+topic)).Total
}

func TestEvidence(t *testing.T) {
	t.Parallel()
	s := startVirtual(t)
	got := into[struct{ Differences []m }](t, s.get(t, "/test/differences")).Differences
	assert.True(t, got != nil && len(got) == 0, "differences of nothing: %v", got)
	s.ok(t, "PUT", "/test/topics/orders?queues=1", nil)
	p := goclient.Producer(t, s.NameServer)
	require.Value(p.SendSync(t.Context(), primitive.NewMessage("orders", []byte("x"))))(t)
	s.post(t, "/test/messages", m{"topic": "orders", "text": "late", "delayLevel": 1})
	s.post(t, "/test/clock/advance?duration=1s", nil)
	for _, d := range into[struct{ Differences []m }](t, s.get(t, "/test/differences")).Differences {
		t.Logf("relied on: %v", d)
	}
	type row struct{ Name, Topic, Result, Server, Client string }
	list := into[struct{ Exchanges []row }](t, s.get(t, "/test/exchanges")).Exchanges
	sends := lists.Count(list, func(x row) bool {
		return strings.HasPrefix(x.Name, "SEND_MESSAGE") && x.Topic == "orders" && x.Result == "SUCCESS" && x.Server == "broker"
	})
	assert.Equal(t, sends, 1, "sends among %+v", list)
	table := s.get(t, "/test/exchanges?format=text")
	asked := s.send(t, "GET", "/test/exchanges", nil, false, func(r *http.Request) { r.Header.Set("Accept", "text/plain") })
	for _, x := range []*exchange{table, asked} {
		text := string(x.body)
		assert.True(t, strings.HasPrefix(text, "TIME ") && strings.Contains(text, "SEND_MESSAGE"), "as a table:\n%s", text)
	}
}
