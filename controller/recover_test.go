package controller

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/failover/recovery"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func (l *lab) stateDir(i int) string { return filepath.Join(l.dir, fmt.Sprint("raft-n", i+1)) }

// loseMajority leaves the first of three controllers, and the second of three brokers.
func loseMajority(t *testing.T) *lab {
	l := newLab(t, 3)
	brokers := l.join(3)
	await.Until(t, "the table at the survivor", func() bool { return len(l.running[0].table.get(groupA.BrokerName).InSync) == 3 })
	l.stops[1]()
	l.stops[2]()
	brokers[0].Close()
	brokers[2].Close()
	return l
}

// recoverFrom makes broker 2 the master, as the command does.
func (l *lab) recoverFrom(c *client.Client) {
	l.Helper()
	l.retry(func() error {
		addr, survey, err := c.Survey(l.ctx)
		if err != nil {
			return err
		}
		require.Len(l, survey.Groups, 1)
		g := survey.Groups[0]
		require.Len(l, g.Brokers, 3)
		g.Brokers[1].Log = &recovery.Log{Epoch: 1, End: 10}
		change, err := g.Plan()
		if err != nil {
			return err // a lost broker has just been heard
		}
		return c.Recover(l.ctx, addr, []recovery.Change{change})
	})
}

func (l *lab) awaitRecovered(c *client.Client) {
	l.Helper()
	for _, controller := range l.running {
		await.Until(l, "a whole group", func() bool {
			return len(controller.node().Peers()) == 3 && controller.table.get(groupA.BrokerName).MasterEpoch > recovery.EpochGap
		})
	}
	assert.EqualSlices(l, l.awaitState(c, masterIs(2)).SyncStateSet, []int64{2})
}

func TestRecover_EmptyReplacementsJoin(t *testing.T) {
	t.Parallel()
	l := loseMajority(t)
	l.stops[0]()
	l.start(0) // without a leader it applies nothing of its log
	c := l.client(client.Options{})
	l.recoverFrom(c)
	l.awaitState(c, masterIs(2))
	assert.Contains(t, l.running[0].health().Reason, "[n2 n3] have not rejoined")
	l.stops[0]()
	l.start(0)
	for i := 1; i < 3; i++ {
		require.NoError(t, os.RemoveAll(l.stateDir(i)))
		l.start(i)
	}
	l.awaitRecovered(c)
	l.stops[0]()
	l.awaitState(c, masterIs(2))
}

func TestRecover_FormerMembersThatReturnGiveUpTheirState(t *testing.T) {
	t.Parallel()
	l := loseMajority(t)
	c := l.client(client.Options{})
	l.recoverFrom(c)
	l.start(1)
	l.start(2)
	l.awaitRecovered(c)
	require.Value(os.Stat(l.stateDir(1) + ".replaced"))(t)
}

func TestRecover_FormerMembersThatHaveALeaderGiveWay(t *testing.T) {
	t.Parallel()
	l := loseMajority(t)
	l.recoverFrom(l.client(client.Options{}))
	l.stops[0]()
	l.start(1)
	l.start(2)
	c := l.client(client.Options{})
	l.awaitState(c, func(s client.State) bool { return s.MasterEpoch < recovery.EpochGap })
	l.start(0)
	l.awaitRecovered(c)
}

func TestRecover_EmptyReplacementsElectNobodyBefore(t *testing.T) {
	t.Parallel()
	l := loseMajority(t)
	for i := 1; i < 3; i++ {
		require.NoError(t, os.RemoveAll(l.stateDir(i)))
		l.start(i)
	}
	await.Until(t, "the advice", func() bool { return strings.Contains(l.running[2].health().Reason, "has lost its state") })
	c := l.client(client.Options{Addrs: l.addrs[2:]})
	l.recoverFrom(c)
	l.awaitRecovered(c)
}

func TestRecover_IsRejectedBesideALeader(t *testing.T) {
	t.Parallel()
	l := newLab(t, 3)
	l.join(1)
	l.refused(l.client(client.Options{}).Recover(l.ctx, l.addrs[(l.leader()+1)%3], nil), "has later state")
}

func TestApplicant_IsReportedAndSurveyed(t *testing.T) {
	t.Parallel()
	l := newLab(t, 1)
	member := l.join(1)[0]
	c := l.client(client.Options{Application: func() (h remoting.ControllerHeartbeatRequest, ok bool) {
		h.ClusterName, h.BrokerName, h.BrokerID, h.BrokerAddr, h.MaxOffset = groupA.ClusterName, groupA.BrokerName, 1, "survivor:1", 10
		return h, true
	}})
	await.Until(t, "the report", func() bool {
		h := l.running[0].health()
		return h.State == health.Degraded && strings.Contains(h.Reason, "survivor:1 has messages")
	})
	assert.EqualSlices(t, require.Value(member.SyncStateData(l.ctx))(t)[groupA.BrokerName].Rejected, []string{"survivor:1"})
	_, survey, err := c.Survey(l.ctx)
	require.NoError(t, err)
	assert.DeepEqual(t, survey.Groups[0].Brokers[1], recovery.Broker{ID: 1, Address: "survivor:1", Applicant: true, Heard: true})
}
