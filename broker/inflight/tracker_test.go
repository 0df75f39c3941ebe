package inflight

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

var queue = Place{Group: "G", Topic: "T"}

// A lab has one consumer of the group G, which subscribes to the topic T.
type lab struct {
	*rig.Rig
	tracker  *Tracker
	conn     uint64
	popTimes map[int64]int64 // of the invisible messages, by offset
}

func newLab(t *testing.T, consumeType string) *lab {
	l := &lab{Rig: rig.New(t), popTimes: make(map[int64]int64)}
	clients, conn := l.Clients(), rig.Exchange(remoting.Command{}).Conn
	clients.Heartbeat(conn, &client.Beat{ClientID: "c", Consumers: []client.Consumer{{
		Group: "G", ConsumeType: consumeType, MessageModel: client.Clustering, Subscriptions: []*client.Subscription{{Topic: "T", Expression: "*"}},
	}}})
	l.conn = conn.ID()
	l.tracker = New(Options{
		Clients: clients, Groups: l.Groups, Topics: l.Topics, Offsets: l.Offsets, Store: l.Store, Polls: l.Polls(), WireClock: l.Clock, Log: l.Log,
		InFlight: func(_ Place, offset int64) (int64, bool) {
			popTime, ok := l.popTimes[offset]
			return popTime, ok
		},
	})
	return l
}

func (l *lab) busy() bool { return len(require.Value(l.tracker.Busy(l.Context()))(l)) > 0 }

func (l *lab) consumed() int64 { return require.Value(l.tracker.Consumed(l.Context(), "G"))(l) }

func (l *lab) commit(offset int64) { l.Offsets.Commit([]byte("G"), []byte("T"), 0, offset) }

// pop stores a message and pops it.
func (l *lab) pop(popTime int64) {
	offset := l.Put("T", "x", "KEYS=k").QueueOffset
	l.popTimes[offset] = popTime
	l.tracker.Popped(queue, l.conn, popTime, []int64{offset})
	l.commit(offset + 1)
}

func TestBusy_UntilAPushConsumerHasCommitted(t *testing.T) {
	l := newLab(t, client.ConsumePassively)
	assert.False(t, l.busy(), "without messages")
	l.Put("T", "a", "KEYS=k")
	l.Put("T", "b", "KEYS=k")
	assert.True(t, l.busy(), "before the pull")

	l.tracker.Given(queue, l.conn, 0, 2, 2)
	l.commit(1)
	assert.True(t, l.busy(), "while a listener runs")
	assert.Equal(t, l.consumed(), 1)
	l.commit(2)
	assert.False(t, l.busy(), "after the commit")
	assert.Equal(t, l.consumed(), 2)
}

// No client would ever finish such messages, so an advance of the clock would wait in vain.
func TestBusy_IgnoresWhatAGroupWillNotReceive(t *testing.T) {
	for name, exclude := range map[string]func(*lab){
		"a purge": func(l *lab) { l.Queue("T").SetMin(1) },
		"a pause": func(l *lab) { l.tracker.opts.Withholds = func(_, _ string) bool { return true } },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, client.ConsumePassively)
			l.Put("T", "a", "KEYS=k")
			require.True(t, l.busy())
			exclude(l)
			assert.False(t, l.busy())
		})
	}
}

func TestConsumed_CountsNeitherRepeatedPullsNorSendBacks(t *testing.T) {
	l := newLab(t, client.ConsumePassively)
	l.tracker.Given(queue, l.conn, 0, 2, 2)
	l.tracker.Given(queue, l.conn, 1, 3, 2)
	l.tracker.SentBack("G")
	l.commit(3)
	assert.Equal(t, l.consumed(), 2)
	l.tracker.Clear()
	assert.Equal(t, l.consumed(), 0, "after a clear")
}

func TestBusy_UntilAPoppedMessageIsFinished(t *testing.T) {
	const popTime = 7
	for name, c := range map[string]struct {
		event          func(*lab)
		busy, retrying bool
		consumed       int64
	}{
		"nothing":                 {event: func(*lab) {}, busy: true},
		"an acknowledgement":      {event: func(l *lab) { l.tracker.Acked(queue, popTime, []int64{0}) }, consumed: 1},
		"a stale acknowledgement": {event: func(l *lab) { l.tracker.Acked(queue, popTime-1, []int64{0}) }, busy: true},
		"a disconnect":            {event: func(l *lab) { l.tracker.ConnClosed(l.conn) }},
		"a timeout":               {event: func(l *lab) { clear(l.popTimes) }},
		"a return": {retrying: true, event: func(l *lab) {
			l.popTimes[0] = popTime + 1
			l.tracker.PutOff(queue, 0, popTime, popTime+1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, client.ConsumePassively)
			l.pop(popTime)
			c.event(l)
			assert.Equal(t, l.busy(), c.busy, "busy")
			assert.Equal(t, l.tracker.RetriesPending(), c.retrying, "a retry is pending")
			assert.Equal(t, l.consumed(), c.consumed, "consumed")
		})
	}
}

// The test itself may be the consumer, and cannot acknowledge while it advances the clock.
func TestBusy_WaitsOnlyBrieflyForASimpleConsumer(t *testing.T) {
	l := newLab(t, client.ConsumeActively)
	l.pop(7)
	require.True(t, l.busy())
	l.Advance(simpleGraceMs)
	assert.False(t, l.busy())
}
