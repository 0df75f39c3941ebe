package wheelmqtest_test

import (
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/wheelmqtest"
)

func TestAdvance_MovesTheDedupWindow(t *testing.T) {
	t.Parallel()
	mq := wheelmqtest.Start(t, wheelmqtest.VirtualClock(), wheelmqtest.Topic("orders", 1))
	paid := wheelmqtest.ToProduce{Topic: "orders", Body: []byte("paid"), Properties: map[string]string{"WMQ_DEDUP_KEY": "order-4711"}}
	first := mq.Produce(paid)

	mq.Advance(10*time.Minute - time.Millisecond)
	again, err := mq.Control().Produce(t.Context(), paid)
	if err != nil || !again.Duplicate || again.MsgID != first {
		t.Errorf("in the window's last millisecond: %+v, %v; the first is %s", again, err, first)
	}

	mq.Advance(time.Millisecond)
	second := mq.Produce(paid)
	if got := mq.Messages("orders"); len(got) != 2 || got[0].MsgID != first || got[1].MsgID != second {
		t.Errorf("after the window the topic holds %+v, want %s and %s", got, first, second)
	}
}
