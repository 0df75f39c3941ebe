package staleoffsets_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/staleoffsets"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

// A lab has one push consumer of the group G, which was online when a test replaced the store.
type lab struct {
	*rig.Rig
	table  *staleoffsets.Table
	conn   remoting.Conn
	online []*client.ConsumerGroup
}

func newLab(t *testing.T) *lab {
	r := rig.New(t)
	l := &lab{Rig: r, table: staleoffsets.NewWithClock(r.Clock), conn: rig.Exchange(remoting.Command{}).Conn}
	clients := r.Clients()
	clients.Heartbeat(l.conn, &client.Beat{ClientID: "c", Consumers: []client.Consumer{{
		Group: "G", ConsumeType: client.ConsumePassively, Subscriptions: []*client.Subscription{{Topic: "T", Expression: "*"}},
	}}})
	l.online = []*client.ConsumerGroup{clients.Group([]byte("G"))}
	l.table.Expect(l.online, nil)
	return l
}

func (l *lab) pull(offset int64) (_ staleoffsets.Verdict, rebalance bool) {
	return l.table.AdmitPull(l.conn, &remoting.PullMessageRequest{ConsumerGroup: []byte("G"), Topic: []byte("T"), QueueOffset: offset}, 0)
}

func (l *lab) verdict(offset int64) staleoffsets.Verdict {
	verdict, _ := l.pull(offset)
	return verdict
}

func (l *lab) commitIsIgnored() bool { return l.table.Outdated(l.conn.ID(), "G", "T", 0) }

// An offset of the replaced store would make the consumer skip the first messages of the new one.
func TestRejoin_IgnoresAConsumerUntilItHasReadItsOffsetAgain(t *testing.T) {
	l := newLab(t)
	assert.True(t, l.commitIsIgnored(), "before the first pull")
	verdict, rebalance := l.pull(7)
	require.True(t, verdict == staleoffsets.Reject && rebalance, "the first pull begins the rejoin")
	assert.False(t, l.table.Stop(), "the server may stop during a rejoin")

	assert.True(t, l.table.Excludes(l.conn.ID(), "G"), "the first member list leaves it out")
	assert.False(t, l.table.Excludes(l.conn.ID(), "G"), "the second member list leaves it out")
	assert.True(t, l.commitIsIgnored(), "when it releases its queue")

	l.table.Queried(l.conn.ID(), "G", "T", 0, 0)
	assert.False(t, l.commitIsIgnored(), "after it has read its offset")
	assert.Equal(t, l.verdict(7), staleoffsets.Reject, "a late pull at the former offset")
	assert.Equal(t, l.verdict(0), staleoffsets.Serve, "a pull at the new offset")
	assert.True(t, l.table.Stop(), "the server may stop afterwards")
	assert.True(t, l.table.JustRejoined(l.conn.ID(), "G"))
	l.Advance(staleoffsets.RejoinMs)
	assert.False(t, l.table.JustRejoined(l.conn.ID(), "G"), "after the released loops have ended")
}

func TestRejoin_ServesAConsumerThatNeverRebalances(t *testing.T) {
	l := newLab(t)
	require.Equal(t, l.verdict(7), staleoffsets.Reject)
	l.Advance(staleoffsets.RejoinMs)
	assert.Equal(t, l.verdict(7), staleoffsets.Serve)
}

// With several broker groups, a member list without the consumer would take its queues on all of them.
func TestRejoinByQueue_MovesOnlyTheQueue(t *testing.T) {
	l := newLab(t)
	l.table.RejoinByQueue()
	verdict, rebalance := l.pull(7)
	assert.True(t, verdict == staleoffsets.Move && !rebalance, "verdict %d, rebalance %t", verdict, rebalance)
	assert.False(t, l.table.Excludes(l.conn.ID(), "G"), "a member list leaves it out")
}

func TestExpect_KeepsWhatHasNotReturnedSinceTheLastReset(t *testing.T) {
	l := newLab(t)
	l.table.Add("G", "T", 0, 7)
	l.table.Add("offline", "T", 0, 7)
	next := staleoffsets.NewWithClock(l.Clock)
	next.Expect(nil, l.table)
	assert.Len(t, next.Returning(), 1)
	assert.False(t, next.Has("offline", "T", 0), "the offset of a group that was not online")
	assert.True(t, next.Take("G", "T", 0, 7), "the first pull at the former offset is stale")
	assert.False(t, next.Take("G", "T", 0, 7), "the second pull is stale")
}

func TestExpect_PrefersNewerOffsetsToThoseOfThePreviousTable(t *testing.T) {
	l := newLab(t)
	l.table.Add("G", "T", 0, 7)
	next := staleoffsets.NewWithClock(l.Clock)
	next.Add("G", "T", 0, 9)
	next.Expect(nil, l.table)
	assert.True(t, next.Take("G", "T", 0, 9), "a pull at the newer offset is stale")
}

func TestMissing_ReportsASilentGroupOnce(t *testing.T) {
	l := newLab(t)
	require.Len(t, l.table.Missing(), 0, "while it may still reconnect")
	l.Advance(staleoffsets.ReconnectMs)
	assert.Len(t, l.table.Returning(), 0)
	require.Len(t, l.table.Missing(), 1)
	l.table.Reported("G")
	assert.Len(t, l.table.Missing(), 0)
}

func TestExpectAfterRestart_WaitsLongerForProducersWithOpenTransactions(t *testing.T) {
	for _, transactions := range []bool{false, true} {
		wire := clock.NewVirtual(1)
		table := staleoffsets.NewWithClock(wire)
		table.ExpectAfterRestart(nil, false, transactions)
		wire.Set(1 + staleoffsets.ReconnectMs)
		assert.Equal(t, table.ProducersReturning(), transactions)
	}
}
