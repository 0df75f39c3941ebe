//go:build !race

package processor_test

import (
	"bytes"
	"testing"

	"github.com/wheelmq/wheelmq/remoting"
)

// The race detector makes sync.Pool drop items, so it cannot run this test.
func TestSendsAndPulls_AllocateNothing(t *testing.T) {
	sends, pulls := newSendLab(t, false), newLab(t)
	for range 40 {
		pulls.put("T", 0, "A", "body")
	}
	props := properties("UNIQ_KEY", "7F00000100000000", "TAGS", "A", "KEYS", "k")
	item := append(append(make([]byte, 19), 1, 'x', 0, byte(len(props))), props...)
	pull := map[string]string{
		"consumerGroup": "g", "topic": "T", "queueId": "0", "queueOffset": "0", "maxMsgNums": "32", "sysFlag": "4",
		"commitOffset": "0", "suspendTimeoutMillis": "0", "subVersion": "0", "subscription": "A",
	}
	for name, serve := range map[string]func(){
		"send":  served(t, sends.routes, remoting.SendMessageV2, sendHeader("T", 0, props), []byte("x")),
		"batch": served(t, sends.routes, remoting.SendBatchMessage, sendHeader("T", 0, ""), bytes.Repeat(item, 10)),
		"pull":  served(t, pulls.routes, remoting.PullMessage, pull, nil),
	} {
		if n := testing.AllocsPerRun(2000, serve); n > 0 {
			t.Errorf("a %s allocates %v times", name, n)
		}
	}
}
