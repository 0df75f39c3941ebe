package transaction

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

// A virtual clock that ran on to the later checks would discard a transaction that the test is about to commit.
func TestFirstChecksPending_EndsWithTheFirstCheck(t *testing.T) {
	l := newLab(rig.New(t))
	l.prepare("K")
	assert.False(t, l.s.FirstChecksPending(), "without a producer to ask")

	l.clients.Heartbeat(rig.Exchange(remoting.Command{}).Conn, &client.Beat{ClientID: "c", Producers: []string{"P"}})
	assert.True(t, l.s.FirstChecksPending(), "before the first check")

	l.Advance(labTimes.TimeoutMs)
	l.s.worker.pass(l.Clock.NowMillis(), new(due.Plan))
	require.Equal(t, l.s.List(0, 1)[0].Checks, 1, "checks")
	assert.False(t, l.s.FirstChecksPending(), "after the first check")
	assert.True(t, l.s.ChecksPending(), "later checks are pending")
}
