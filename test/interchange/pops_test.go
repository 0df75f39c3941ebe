package interchange

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

const (
	popTopic   = "Parcels"
	orderTopic = "Steps"
	popGroup   = "Carriers"
	// invisible is longer than it takes until the other server has the store.
	invisible = 25 * time.Second
)

// popped pops messages until so many are there, and returns them by body.
func popped(t *testing.T, c *wire.Conn, n int, p wire.Pop) map[string]wire.PoppedMessage {
	t.Helper()
	all := make(map[string]wire.PoppedMessage)
	suite.Eventually(t, limit, fmt.Sprintf("%d messages are popped", n), func() bool {
		got := c.MustPop(t, p)
		for _, m := range got.Messages {
			_, twice := all[string(m.Body)]
			assert.False(t, twice, "%q is popped twice", m.Body)
			all[string(m.Body)] = m
		}
		if len(got.Messages) == 0 {
			time.Sleep(100 * time.Millisecond)
		}
		return len(all) >= n
	})
	return all
}

// fly pops a hundred messages, acknowledges forty of them, and returns the bodies of the others.
func (w *writer) fly(t *testing.T) (left []string) {
	t.Helper()
	w.c.MustCreateTopic(t, popTopic, 2)
	for i := range 100 {
		w.c.MustSend(t, wire.Send{Topic: popTopic, QueueID: i % 2, Body: fmt.Appendf(nil, "parcel %d", i),
			Properties: wire.Properties("UNIQ_KEY", fmt.Sprintf("%032X", i))})
	}
	wire.Introduce(t, w.server.BrokerAddr, popGroup, popTopic)
	all := popped(t, w.c, 100, wire.Pop{Group: popGroup, Topic: popTopic, QueueID: wire.AnyQueue, Invisible: invisible, MaxMsgNums: 30})
	for i := range 100 {
		body := fmt.Sprintf("parcel %d", i)
		if i%5 > 1 {
			left = append(left, body)
			continue
		}
		w.c.Ack(t, all[body]).Must(t)
	}
	slices.Sort(left)
	return left
}

// wantBack waits until what was not acknowledged can be popped, and fails the test when anything else
// can.
func (w *writer) wantBack(t *testing.T, want []string) {
	t.Helper()
	wire.Introduce(t, w.server.BrokerAddr, popGroup, popTopic)
	p := wire.Pop{Group: popGroup, Topic: popTopic, QueueID: wire.AnyQueue, Invisible: 5 * time.Minute}
	got := make([]string, 0, len(want))
	for body, m := range popped(t, w.c, len(want), p) {
		got = append(got, body)
		assert.Equal(t, m.ReconsumeTimes, 1, "%q is consumed again for the time", body)
	}
	slices.Sort(got)
	assert.EqualSlices(t, got, want, "popped")
	// What comes twice comes soon.
	for end := time.Now().Add(8 * time.Second); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		for _, m := range w.c.MustPop(t, p).Messages {
			t.Errorf("%q is popped again", m.Body)
		}
	}
}

// block pops three of five messages in order and acknowledges the first.
func (w *writer) block(t *testing.T) {
	t.Helper()
	w.c.MustCreateTopic(t, orderTopic, 1)
	wire.Introduce(t, w.server.BrokerAddr, popGroup, orderTopic)
	for i := range 5 {
		w.c.MustSend(t, wire.Send{Topic: orderTopic, Body: fmt.Appendf(nil, "step %d", i), Properties: wire.Properties("UNIQ_KEY", fmt.Sprintf("%032X", i))})
	}
	w.c.Settle(t, orderTopic, 0, 5)
	got := w.c.MustPop(t, inOrder("a1"))
	require.True(t, len(got.Messages) == 3, "popped %v, want three in order", got.Frame)
	w.c.Ack(t, got.Messages[0]).Must(t)
}

func inOrder(attempt string) wire.Pop {
	return wire.Pop{Group: popGroup, Topic: orderTopic, QueueID: wire.AnyQueue, MaxMsgNums: 3, Invisible: 2 * time.Minute, Order: true, AttemptID: attempt}
}

// wantBlocked lets the attempt that the block is of have it again, with its handles, and no other.
func (w *writer) wantBlocked(t *testing.T) {
	t.Helper()
	wire.Introduce(t, w.server.BrokerAddr, popGroup, orderTopic)
	assert.Len(t, w.c.MustPop(t, inOrder("a2")).Messages, 0, "another attempt pops")
	got := w.c.MustPop(t, inOrder("a1"))
	require.Len(t, got.Messages, 3, got.Frame)
	assert.Equal(t, string(got.Messages[0].Body), "step 1", got.Frame)
	assert.Len(t, w.c.MustPop(t, inOrder("a2")).Messages, 0, "another attempt pops")
}

// TestPops_ToTheRealBroker: what was in flight comes back from the copy, and nothing else.
func TestPops_ToTheRealBroker(t *testing.T) {
	requireRocketMQ(t)
	t.Parallel()
	dir := peer.HomeDir(t)
	w := newWriter(t, peer.StartIn(t, peer.Ours, dir, configuration()))
	w.block(t)
	left := w.fly(t)
	w.server.Stop()
	copied, _ := export(t, w.server.StoreDir, "--broker-name", "broker-a")
	r := newWriter(t, peer.StartIn(t, peer.Real, copied, configuration()))
	r.wantBlocked(t)
	r.wantBack(t, left)
}

// TestPops_FromTheRealBroker: so does what the real broker had in flight, after a stop.
func TestPops_FromTheRealBroker(t *testing.T) {
	requireRocketMQ(t)
	t.Parallel()
	dir := peer.HomeDir(t)
	w := newWriter(t, peer.StartIn(t, peer.Real, dir, configuration()))
	w.block(t)
	left := w.fly(t)
	time.Sleep(3 * time.Second) // until its timers have the checkpoints
	w.server.Stop()
	r := newWriter(t, peer.StartIn(t, peer.Ours, dir, configuration()))
	r.wantBlocked(t)
	r.wantBack(t, left)
}

// TestResets has a reset that no client has followed yet outlive a restart of WheelMQ; the real
// broker reads the offsets, and passes over what is said about the reset.
func TestResets(t *testing.T) {
	requireRocketMQ(t)
	dir := peer.HomeDir(t)
	const topic, group, messages = "Resets", "ResetGroup", 3
	ours := peer.StartIn(t, peer.Ours, dir, configuration())
	c := wire.Dial(t, ours.BrokerAddr)
	c.Fill(t, topic, messages)
	wire.Introduce(t, ours.BrokerAddr, group, topic)
	offset := func() int64 { return c.QueryOffset(t, group, topic, 0, nil).Must(t).Int64(t, "offset") }
	c.Commit(t, group, topic, 0, messages).Must(t)
	c.MustCall(t, 222, map[string]string{"topic": topic, "group": group, "timestamp": "0", "isForce": "true"}, nil)
	ours.Restart()
	c = wire.Dial(t, ours.BrokerAddr)
	c.Commit(t, group, topic, 0, messages).Must(t) // of the time before
	assert.Equal(t, offset(), 0, "after a restart the offset")
	got := c.MustPull(t, wire.Pull{Group: group, Topic: topic, Offset: messages})
	if got.Frame.Code != wire.PullOffsetMoved || got.Frame.Remark != "OFFSET_RESET" || got.NextBeginOffset != 0 {
		t.Errorf("pull: %v", got.Frame)
	}
	ours.Stop()

	theirs := peer.StartIn(t, peer.Real, dir, configuration())
	c = wire.Dial(t, theirs.BrokerAddr)
	assert.Equal(t, offset(), 0, "the real broker reads the offset as")
	c.Commit(t, group, topic, 0, 2).Must(t)
	assert.Equal(t, offset(), 2, "the real broker does not take a commit")
}
