package timer_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// shaky is an Appender that refuses every third group.
type shaky struct {
	timer.Appender
	groups *atomic.Int64
}

func (s shaky) PutGroup(g *store.Group, done store.Completion) (stored int, pending bool, err error) {
	if s.groups.Add(1)%3 == 0 {
		return 0, false, errors.New("busy")
	}
	return s.Appender.PutGroup(g, done)
}

// Messages that span several groups arrive once and in order, even if a group is refused while the next is built.
func TestService_ManyGroups(t *testing.T) {
	t.Parallel()
	for _, synced := range []bool{false, true} {
		for _, inOrder := range []bool{false, true} {
			inParallel(t, fmt.Sprintf("synced %v, in order %v", synced, inOrder), func(t *testing.T) { manyGroups(t, synced, inOrder) })
		}
	}
}

func manyGroups(t *testing.T, synced, inOrder bool) {
	groups := new(atomic.Int64)
	l := labWith(t, func(l *lab) {
		l.sync, l.inOrder = synced, inOrder
		l.door = func(a timer.Appender) timer.Appender { return shaky{a, groups} }
	})
	l.pend(1000, func(int) int64 { return 1000 })
	l.send("U", "x", delay(1500))
	l.settle()
	l.clock.Set(startMs + 1000)
	l.runOut()
	last := int64(-1)
	for _, d := range l.read("T") {
		props := message.PropertyAppend(nil, message.PropertySource, d.source)
		root, ok := due.SourceOf(props, l.store.Epoch())
		require.True(t, ok, d.source)
		require.AtLeast(t, root, last+1)
		last = root
	}
	if n := l.count("T"); n != 1000 || l.count("U") != 1 || groups.Load() < 8 {
		t.Errorf("%d and %d messages in %d groups", n, l.count("U"), groups.Load())
	}
}

func TestService_ParksWhatItsTargetRefusesForGood(t *testing.T) {
	l := parallelLab(t)
	l.missing["Gone"] = true
	l.send("Gone", "a", delay(1000))
	l.send("T", "b", delay(1000))
	l.clock.Set(startMs + 1000)
	l.wantDeliveredAndParked(1, 1)
}

// An accepted message is delivered once after maxMessageSize was lowered, also across a kill.
func TestService_DeliversWhatWasAccepted(t *testing.T) {
	l := parallelLab(t, func(l *lab) { l.saveMs = 1_000_000 })
	l.send("T", strings.Repeat("x", 8000), delay(1000), key("K"))
	l.settleAndClose()
	l.largest = 4000
	l.open()
	l.clock.Set(startMs + 1000)
	l.wantDeliveredAndParked(1, 0)
	l.powerCut(func() {})
	l.wantDeliveredAndParked(1, 0)
}

func (l *lab) parked() int64 { return l.countIn(message.TopicParked, 0) }

func (l *lab) wantDeliveredAndParked(delivered, parked int64) {
	l.t.Helper()
	l.settle()
	require.Equal(l.t, l.count("T"), delivered, "delivered")
	require.Equal(l.t, l.parked(), parked, "parked")
}
