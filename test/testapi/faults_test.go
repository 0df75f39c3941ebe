package testapi

import (
	"context"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/goclient"
)

func TestFault_AppliesAndIsWaitedFor(t *testing.T) {
	t.Parallel()
	s := start(t, "--test-api")
	s.ok(t, "PUT", "/test/topics/orders?queues=1", nil)
	added := into[faultState](t, s.post(t, "/test/faults", m{"code": "SEND_MESSAGE_V2", "topic": "orders", "dropReply": true, "count": 1}))
	if added.ID != "f1" || added.Rule["code"] != 310.0 || added.Rule["dropReply"] != true || added.Hits != 0 || added.Spent {
		t.Errorf("added %+v", added)
	}
	s.fails(t, "GET", "/test/faults/f1?hits=1&timeout=10ms", nil, 408, "timeout", "0 times of 1")
	sent := make(chan error, 1)
	p := goclient.Producer(t, s.NameServer, resend...)
	go func() {
		_, err := p.SendSync(context.Background(), primitive.NewMessage("orders", []byte("once")))
		sent <- err
	}()
	hit := into[faultState](t, s.get(t, "/test/faults/f1?hits=1&timeout=30s"))
	assert.True(t, hit.Hits == 1 && hit.Spent, "after the send: %+v", hit)
	assert.NoError(t, <-sent)
	// The client has sent again what was stored already: the duplicate to be ready for.
	got := into[messageList](t, s.get(t, "/test/messages?topic=orders"))
	assert.True(t, got.Total >= 2 && got.Messages[0].MsgID == got.Messages[1].MsgID, "stored: %+v", got)
	wantError(t, s.send(t, "GET", "/test/faults/f1?hits=2", nil, false, nil), 400, "invalid", "applies 1 time")
}
