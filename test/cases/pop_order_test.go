package cases

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// TestPop_InOrder sees a queue that is popped in order: it is blocked until everything that was handed
// out is acknowledged or visible again.
func TestPop_InOrder(t *testing.T) {
	t.Parallel()
	target := peer.StartTimed(t, nil)
	c := wire.Dial(t, target.BrokerAddr)
	topic, group := filled(t, c, 1, 6)
	p := wire.Pop{Group: group, Topic: topic, QueueID: wire.AnyQueue, MaxMsgNums: 3, Invisible: target.Lead(), Order: true, AttemptID: "a1"}
	again := popInOrder(t, c, &p)
	target.Advance(t, p.Invisible)
	popBlocked(t, c, wire.Dial(t, target.BrokerAddr), p, again)
}

// popInOrder pops twice as one attempt, and as another that gets nothing.
func popInOrder(t *testing.T, c *wire.Conn, p *wire.Pop) wire.Popped {
	t.Helper()
	first, again := c.MustPop(t, *p), c.MustPop(t, *p)
	p.AttemptID = "a2"
	blocked := c.MustPop(t, *p)
	wantPopped(t, "first", first, "0", "1", "2")
	if first.ReviveQid != 999 || first.Ext["orderCountInfo"] != "0 0 0" || first.RestNum != 3 {
		t.Errorf("first: %v", first.Frame)
	}
	wantPopped(t, "the same attempt", again, "0", "1", "2")
	assert.Equal(t, again.Ext["orderCountInfo"], "0 0 0", "the same attempt: %v", again.Frame)
	wantPopped(t, "another attempt", blocked)
	assert.Equal(t, blocked.RestNum, 0, "another attempt: %v", blocked.Frame)
	wantCode(t, "ack of the first", c.Ack(t, again.Messages[0]), wire.Success)
	left := c.MustPop(t, *p)
	wantPopped(t, "two are left", left)
	return again
}

// popBlocked sees two messages become visible again in their time, without the one that is acknowledged, and
// the last acknowledgement unblock who waits.
func popBlocked(t *testing.T, c, other *wire.Conn, p wire.Pop, again wire.Popped) {
	t.Helper()
	at := c.QueryOffset(t, p.Group, p.Topic, 0, nil)
	assert.True(t, at.Ext["offset"] == "1", "the group is at %v, want 1", at)
	p.Poll = wire.Timeout // the broker closes the other connection after two idle minutes
	back := c.MustPop(t, p)
	wantPopped(t, "visible again", back, "1", "2", "3")
	assert.Equal(t, back.Ext["orderCountInfo"], "0 qo0%1 1;0 qo0%2 1;0 0 0", "visible again: %v", back.Frame)
	late, want := back.PopTime-again.PopTime, p.Invisible.Milliseconds()
	assert.AtLeast(t, late, want, "visible again after %d ms, want %d at least", late, want)
	waits := waitsInOrder(t, other, p, "a3")
	for _, m := range back.Messages {
		wantCode(t, "ack", c.Ack(t, m), wire.Success)
	}
	next := <-waits
	require.NoError(t, next.err)
	wantPopped(t, "next", next.got, "4", "5")
	if changed := c.ChangeInvisible(t, &next.got.Messages[0], time.Second); changed.Ext["popTime"] != strconv.FormatInt(next.got.PopTime, 10) ||
		changed.Int64(t, "invisibleTime") < 1000 {
		t.Errorf("change in order: %v", changed)
	}
	wantCode(t, "ack of the rest", c.BatchAck(t, p.Topic, next.got.Messages...), wire.Success)
}

type popAnswer struct {
	got wire.Popped
	err error
}

// waitsInOrder has another attempt pop and wait.
func waitsInOrder(t *testing.T, other *wire.Conn, p wire.Pop, attempt string) <-chan popAnswer {
	t.Helper()
	waits := make(chan popAnswer, 1)
	p.AttemptID = attempt
	go func() {
		ctx, cancel := context.WithTimeout(t.Context(), p.Poll+wire.Timeout)
		defer cancel()
		got, err := other.Pop(ctx, p)
		waits <- popAnswer{got, err}
	}()
	return waits
}

// TestPop_WithoutOrderBesideOrder has one consumer of a group pop in order and another one without: the
// real broker gives it what the first has not acknowledged.
func TestPop_WithoutOrderBesideOrder(t *testing.T) {
	t.Parallel()
	got := besideOrder(t, dialBroker(t))
	suite.Differs(t, "cases/pop-beside-order", got == "0, [], 0, 0, 1, 0, 2, [2 3], 4", got)
}

// besideOrder tells where the group is after a pop in order, what a pop without order gets, what the
// acknowledgements of the first do, and what is left.
func besideOrder(t *testing.T, c *wire.Conn) string {
	t.Helper()
	topic, group := filled(t, c, 1, 4)
	inOrder := wire.Pop{Group: group, Topic: topic, QueueID: wire.AnyQueue, MaxMsgNums: 2, Invisible: time.Minute, Order: true, AttemptID: "a1"}
	plain := wire.Pop{Group: group, Topic: topic, QueueID: wire.AnyQueue, MaxMsgNums: 3, Invisible: time.Minute}
	at := func() string { return c.QueryOffset(t, group, topic, 0, nil).Ext["offset"] }
	first := c.MustPop(t, inOrder)
	wantPopped(t, "in order", first, "0", "1")
	told := []string{at()}
	told = append(told, fmt.Sprint(popped(c.MustPop(t, plain))), at())
	for _, m := range first.Messages {
		told = append(told, fmt.Sprint(c.Ack(t, m).Code), at())
	}
	told = append(told, fmt.Sprint(popped(c.MustPop(t, plain))), at())
	return strings.Join(told, ", ")
}
