package processor_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// An unordered pop waits for the block of an ordered one.
func TestPop_WithoutOrderBesideOrder(t *testing.T) {
	t.Parallel()
	l := newPopLab(t)
	l.put("T", 1, "", "a")
	first := l.pop(ext{"order": "true", "maxMsgNums": "1"})
	l.put("T", 1, "", "b")
	if reply := l.pop(nil); reply.Code != remoting.PollingTimeout {
		t.Errorf("popped %s", popped(t, reply))
	}
	wantPoppedOnAck(t, l, first, "b | 0 1 1 | 0 1 1")
}

// With profile=5.5.0 an unordered pop also gets blocked messages, and their acknowledgements do not rewind the group.
func TestPop_AsTheRealBrokerBesideOrder(t *testing.T) {
	t.Parallel()
	l := newPopLab(t, func(o *processor.PopOptions) {
		var err error
		o.Differences, err = difference.NewSet("5.5.0")
		require.NoError(t, err)
	})
	for _, body := range []string{"a", "b", "c"} {
		l.put("T", 1, "", body)
	}
	first := l.pop(ext{"order": "true", "maxMsgNums": "2"})
	assert.Equal(t, popped(t, l.pop(ext{"maxMsgNums": "2"})), "a b | 0 1 0 | 0 1 0,1", "popped")
	for _, offset := range []string{"0", "1"} {
		wantReply(t, l.request(&conn{id: 1}, remoting.AckMessage, poppedHandle(first, offset)), remoting.Success, "")
		assert.Equal(t, l.offsets.Query([]byte("g"), []byte("T"), 1), 2, "the group is at")
	}
	assert.Equal(t, popped(t, l.pop(nil)), "c | 0 1 2 | 0 1 2", "then popped")
}
