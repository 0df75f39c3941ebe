package processor_test

import (
	"math"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// lateSlave has the log, but its confirmation has not reached the master.
type lateSlave struct{ confirmed atomic.Int64 }

func (*lateSlave) Grown() bool               { return false }
func (*lateSlave) Admit() error              { return nil }
func (*lateSlave) Slowest() int64            { return math.MaxInt64 }
func (s *lateSlave) Confirm(end int64) int64 { return min(end, s.confirmed.Load()) }

func TestPull_AfterAMessageThatOnlyTheSlaveHasPublished(t *testing.T) {
	l := parallelLab(t)
	l.serve(func(o *processor.PullOptions) { o.NextOffset = l.store.NextOffset })
	l.putWith("1", "0")
	var slave lateSlave
	l.store.Replicate(&slave, await.Patience.Milliseconds())
	l.putWith("1", "1")

	c := &conn{id: 1}
	require.Equal(t, l.pull(c, 2, held(20, "*")), nil, "not held")
	wantPulled(t, l.pull(&conn{}, 3, nil), remoting.PullOffsetMoved, "OFFSET_OVERFLOW_BADLY", 1, 0, 1)

	slave.confirmed.Store(math.MaxInt64)
	l.putWith("1", "2")
	wantPulled(t, answered(t, c), remoting.Success, "FOUND", 3, 0, 3, "2")
}
