package node_test

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/node"
)

func TestConsole_SearchAndDownloadShowOnlyWhatTheVisitorMayRead(t *testing.T) {
	g := startGuarded(t, node.Config{}, protection...)
	g.addUser("reader", "Cluster:DefaultCluster=Get", "Topic:T=Sub")
	const reader = "reader:" + password
	g.produce(control.Produce{Topic: "T", Keys: "k", Body: []byte("delivered")})
	g.produce(control.Produce{Topic: "T", Keys: "k", Body: []byte("waiting"), Properties: map[string]string{"TIMER_DELAY_SEC": "9000"}})
	var hidden control.Produced
	for range 120 { // newer and due sooner, so they would fill both lists
		hidden = g.produce(control.Produce{Topic: "Payroll", Keys: "k", Body: []byte("classified")})
		g.produce(control.Produce{Topic: "Payroll", Keys: "k", Body: []byte("classified"), DelayLevel: 17})
	}
	page := g.visit(visit{"GET find?q=k", reader, "", 200})
	for text, want := range map[string]bool{
		">delivered<": true, ">waiting<": true, "on which you have Sub": true, "classified": false, "Payroll": false, "Only the": false,
	} {
		if strings.Contains(page, text) != want {
			t.Errorf("want %q: %v; got %s", text, want, page)
		}
	}
	for request, status := range map[string]int{
		"GET find?q=" + hidden.MsgID: 200, "GET find?q=" + hidden.OffsetMsgID: 200,
		"GET download?format=csv&of=topic&topic=T": 200, "GET download?format=csv&of=pending&topic=T": 200,
		"GET download?format=csv&of=topic&topic=Payroll": 403, "GET download?format=csv&of=pending": 403,
		"GET download?format=csv&of=dead&group=G": 403, "GET download?format=csv&of=topic": 403,
		"POST new-topic?topic=X": 403, "POST delete-topic?topic=T&confirmed=1": 403,
	} {
		if strings.Contains(g.visit(visit{request, reader, "", status}), "classified") {
			t.Errorf("%s shows a hidden message", request)
		}
	}
}

func TestConsole_ADownloadBeyondItsLimitIsRefusedWhole(t *testing.T) {
	if testing.Short() {
		t.Skip("its input is large")
	}
	g := startGuarded(t, node.Config{})
	for range 100_000 {
		g.produce(control.Produce{Topic: "T", Body: []byte("x")})
	}
	const request = "download?format=jsonl&of=topic&topic=T&incomplete=1"
	g.visit(visit{"HEAD " + request, "", "", 200})
	g.produce(control.Produce{Topic: "T", Body: []byte("x")})
	assert.Contains(t, g.visit(visit{"GET " + request, "", "", 409}), "More than 100,000 messages match")
}
