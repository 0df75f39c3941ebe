package cases

import (
	"fmt"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// A dead consumer holds the head of an ordered queue. A reset frees the queue although the offset stays the same.
func TestPop_ResetToTheSameOffsetUnblocks(t *testing.T) {
	t.Parallel()
	c := dialBroker(t)
	topic, group := filled(t, c, 1, 3)
	p := wire.Pop{Group: group, Topic: topic, QueueID: wire.AnyQueue, MaxMsgNums: 2, Invisible: time.Hour, Order: true}
	wantPopped(t, "the consumer that dies", c.MustPop(t, p), "0", "1")
	wantPopped(t, "its successor", c.MustPop(t, p))
	wantOffset(t, c, "before the reset", group, topic, 0)
	wantCode(t, "reset", reset(t, c, group, topic, 0), wire.Success)
	wantPopped(t, "after the reset", c.MustPop(t, p), "0", "1")
	wantPopped(t, "blocked again", c.MustPop(t, p))
}

func TestPop_MovedOffsetWakesAHeldPop(t *testing.T) {
	t.Parallel()
	type move func(t *testing.T, c *wire.Conn, group, topic string) *wire.Frame
	byReset := func(t *testing.T, c *wire.Conn, group, topic string) *wire.Frame { return reset(t, c, group, topic, 0) }
	byCommit := func(t *testing.T, c *wire.Conn, group, topic string) *wire.Frame {
		return c.Commit(t, group, topic, 0, 0)
	}
	for name, tc := range map[string]struct {
		queueID int
		order   bool
		move    move
	}{
		"any":     {wire.AnyQueue, false, byReset},
		"one":     {0, false, byReset},
		"ordered": {wire.AnyQueue, true, byReset},
		"commit":  {wire.AnyQueue, false, byCommit},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := dialBroker(t)
			topic, group := filled(t, c, 1, 2)
			p := wire.Pop{Group: group, Topic: topic, QueueID: tc.queueID, Invisible: time.Hour, Order: tc.order}
			wantPopped(t, "first", c.MustPop(t, p), "0", "1")
			p.Poll = time.Hour
			held := waitsInOrder(t, dialBroker(t), p, "")
			polling := func() string { return c.Call(t, wire.PollingInfo, p.Header(), nil).Ext["pollingNum"] }
			suite.Eventually(t, slow, "the pop is held", func() bool { return polling() == "1" })

			wantCode(t, "move", tc.move(t, c, group, topic), wire.Success)
			left := polling()
			suite.Differs(t, "cases/reset-wakes-pops", left == "0", left+" pop is still held")
			if left == "0" {
				answer := <-held
				require.NoError(t, answer.err)
				wantPopped(t, "woken", answer.got, "0", "1")
			}
		})
	}
}

func TestPop_InOrderSkipsAcknowledged(t *testing.T) {
	t.Parallel()
	c := dialBroker(t)
	topic, group := filled(t, c, 1, 5)
	p := wire.Pop{Group: group, Topic: topic, MaxMsgNums: 3, Invisible: time.Hour, Order: true}
	first := c.MustPop(t, p)
	wantPopped(t, "first", first, "0", "1", "2")
	wantCode(t, "ack", c.Ack(t, first.Messages[1]), wire.Success)
	for _, i := range []int{0, 2} {
		wantCode(t, "give back", c.ChangeInvisible(t, &first.Messages[i], time.Millisecond), wire.Success)
	}
	var again []string
	suite.Eventually(t, slow, "the messages are visible again", func() bool {
		again = popped(c.MustPop(t, p))
		return len(again) > 0
	})
	got := fmt.Sprint(again)
	suite.Differs(t, "cases/ordered-pop-skips-acked", got == "[0 2]", got)
}
