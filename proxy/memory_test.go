package proxy_test

import (
	"strings"
	"testing"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

func TestOversizedRequest_IsRefusedInWords(t *testing.T) {
	l := newLab(t, "memoryLimit=335544320")
	l.createTopic("NORMAL", 1)
	u, many := l.connect(), make([]*v2.Message, 500_001)
	for i := range many {
		many[i] = new(v2.Message)
	}
	for words, messages := range map[string][]*v2.Message{
		"the limit is 500000":       many,
		"has no room for the 40000": many[:400_000],
		"vs. 16777216":              {{Body: make([]byte, 17<<20)}},
	} {
		if _, err := u.SendMessage(u.ctx, &v2.SendMessageRequest{Messages: messages}); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("got %v, want %q", err, words)
		}
	}
	u.send(strings.Repeat("x", 1<<20), new(v2.SystemProperties))
}
