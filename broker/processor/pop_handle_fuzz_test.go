package processor_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// FuzzPopHandle checks that any handle or bitmap gets a specific reply and leaves other messages alone.
func FuzzPopHandle(f *testing.F) {
	for _, handle := range []string{
		"", " ", "0 1796003290480 15000 4 0 broker-a 0 0", "0 1 2 3 0", "-1 -1 -1 -1 0 b", "0 999999999999999999 9 9 9 b",
		"0 1 2 99999999999 0 b", "9223372036854775808 1 2 3 0 b", "0\x001 2 3 0 b", "0 1 2 3 0 b 0 0 0 0", "0 1 0 1 2 2",
	} {
		f.Add(handle, int64(0), []byte{0xff, 0x80})
		f.Add(handle, int64(-1), []byte(handle))
	}
	l := newPopLab(f)
	l.put("T", 0, "", "a")
	first := l.pop(ext{"invisibleTime": "600000"})
	popTime := field(first, "popTime")
	f.Fuzz(func(t *testing.T, handle string, start int64, bits []byte) {
		if strings.Contains(handle, popTime) {
			t.Skip("it may be the good one")
		}
		fields := ext{"consumerGroup": "g", "topic": "T", "queueId": "0", "offset": "0", "extraInfo": handle, "invisibleTime": "1000"}
		for _, code := range []int32{remoting.AckMessage, remoting.ChangeMessageInvisibleTime} {
			wantKnownAnswer(t, request(t, l.routes, &conn{}, code, fields, ""))
		}
		body, err := json.Marshal(map[string]any{"acks": []any{map[string]any{
			"c": "g", "t": "T", "r": "0", "so": start, "q": 0, "pt": 1, "b": bits,
		}}})
		require.NoError(t, err)
		wantKnownAnswer(t, request(t, l.routes, &conn{}, remoting.BatchAckMessage, nil, string(body)))
		_, _, flies := l.pops.Flight(pop.Key{Group: "g", Topic: "T"}, 0)
		assert.True(t, flies, "the message is not in flight any more")
	})
}

// wantKnownAnswer accepts success or a handler's own error, but not the router's reply to a panic.
func wantKnownAnswer(t *testing.T, reply *remoting.Command) {
	t.Helper()
	switch {
	case reply == nil:
		t.Error("there is no answer")
	case reply.Code == remoting.Success:
	case reply.Code == remoting.TopicNotExist && strings.Contains(reply.Remark, "%RETRY%g"): // the handle names a retry topic
	case reply.Code != remoting.SystemError && reply.Code != remoting.NoMessage, reply.Remark == "", strings.HasPrefix(reply.Remark, "internal error"):
		t.Errorf("code %d, %q", reply.Code, reply.Remark)
	}
}
