package controller

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/controller/consensus"
	"github.com/wheelmq/wheelmq/internal/failover/election"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestLeaderAndMasterDieTogether(t *testing.T) {
	t.Parallel()
	l := newLab(t, 3)
	l.lease = 20 * time.Second // for a machine too slow for handoverTime
	brokers := l.join(2)
	for _, c := range l.running {
		await.Until(t, "every controller hears both", func() bool {
			return len(c.view(c.table.get(groupA.BrokerName), consensus.Term{}).Living([]int64{1, 2})) == 2
		})
	}
	leader, start := l.leader(), time.Now()
	l.stops[leader]()
	brokers[0].Close()
	state := l.awaitState(brokers[1].Client, masterIs(2))
	t.Log("a new master after", time.Since(start))
	assert.Equal(t, state.MasterEpoch, 2, state)
	assert.Len(t, state.SyncStateSet, 1, state)
	await.Until(t, "the broker notices the closed connection", func() bool { return brokers[1].closes.Load() > 0 })

	// The last controller grants no lease; with the first one back, it does.
	l.stops[(leader+1)%3]()
	soon, cancel := context.WithTimeout(l.ctx, time.Second)
	defer cancel()
	_, err := brokers[1].ReplicaInfo(soon, groupA.BrokerName)
	require.Error(t, err, "one controller of three answered")
	l.start(leader)
	l.awaitState(brokers[1].Client, masterIs(2))
}

// With the third controller down, the successor needs the vote of the one that stops.
func TestClose_PassesOnTheLeadership(t *testing.T) {
	t.Parallel()
	l := newLab(t, 3)
	l.join(1)
	down := (l.leader() + 1) % 3
	l.stops[down]()
	await.Until(t, "a successor", func() bool { // a loaded machine may miss the time limit of one hand-over
		leader := l.leader()
		successor := l.running[3-leader-down]
		l.stops[leader]()
		defer l.start(leader)
		return successor.node().Leader().ID == successor.peers.Self.ID
	})
}

func TestSilentMasterIsReplaced(t *testing.T) {
	t.Parallel()
	l := newLab(t, 1)
	brokers := l.join(2)
	brokers[0].timeoutMs.Store(2000)
	// A periodic heartbeat with the former timeout may still be unwritten, and must not be the last.
	before := brokers[0].beats.Load()
	await.Until(t, "the next periodic heartbeat", func() bool { return brokers[0].beats.Load() > before })
	l.awaitState(brokers[0].Client, masterIs(1)) // a heartbeat precedes the request
	brokers[0].timeoutMs.Store(0)
	l.awaitState(brokers[1].Client, masterIs(2))
}

func TestCanvass_PrefersTheLongestLogThatAnswers(t *testing.T) {
	t.Parallel()
	l := newLab(t, 1)
	brokers := l.join(4)
	brokers[1].port.Abort()
	brokers[2].maxOffset.Store(1)
	brokers[3].maxOffset.Store(3 << 30)
	c := l.running[0]
	g := c.table.get(groupA.BrokerName)
	g.Master, g.InSync = election.NoMaster, g.InSync[1:]
	await.Until(t, "the order 4, 3, 2", func() bool {
		c.canvass(g, c.view(g, consensus.Term{}))
		return [3]int64(g.Candidates(c.view(g, consensus.Term{}), false)) == [3]int64{4, 3, 2}
	})
}

func TestRestart_KeepsTheMaster(t *testing.T) {
	t.Parallel()
	l := newLab(t, 1)
	brokers := l.join(2)
	l.stops[0]()
	l.start(0)
	s := l.awaitState(brokers[1].Client, masterIs(1))
	assert.True(t, s.MasterEpoch == 1 && s.SyncStateSetEpoch == 2, "%+v", s)
	l.refused(New(l.running[0].opts).Start(), "another controller is using the directory")
}

func TestClient_FindsAnUnlistedLeaderOrSaysWhyNot(t *testing.T) {
	t.Parallel()
	l := newLab(t, 3)
	c := l.client(client.Options{Addrs: []string{l.addrs[(l.leader()+1)%3]}})
	require.Equal(t, require.Value(c.NextBrokerID(l.ctx, groupA))(t), 1, "the next broker ID")
	ended, cancel := context.WithCancel(l.ctx)
	cancel()
	_, err := c.NextBrokerID(ended, groupA)
	require.True(t, errors.Is(err, client.ErrNoLeader) && client.Refused(err), err)
}
