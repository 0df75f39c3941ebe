package replica

import (
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestRememberLearners_SavesAStandbyUntilItIsGoneOrReplaced(t *testing.T) {
	answer := func(addr string, id int64, learner bool) []peer {
		return []peer{{addr: addr, Status: Status{BrokerID: id, Learner: learner}}}
	}
	for name, c := range map[string]struct {
		group      []peer
		gone, want []string
	}{
		"it is silent":              {want: []string{"a"}},
		"it is gone":                {gone: []string{"a"}},
		"it is no longer a learner": {group: answer("a", 2, false)},
		"it has moved":              {group: answer("b", 2, true), want: []string{"b"}},
		"a slave has its id":        {group: answer("b", 2, false), want: []string{"a"}},
		"another learner answers":   {group: answer("b", 3, true), want: []string{"a", "b"}},
	} {
		t.Run(name, func(t *testing.T) {
			m := Lone(config.Default())
			m.opts.FS = region.OS{Root: t.TempDir()}
			require.NoError(t, m.rememberLearners(answer("a", 2, true), nil))
			require.NoError(t, m.rememberLearners(c.group, c.gone))
			saved := require.Value(loadRole(m.opts.FS, 0))(t)
			assert.EqualSlices(t, slices.Sorted(maps.Keys(saved.Learners)), c.want)
			assert.EqualSlices(t, slices.Sorted(maps.Keys(m.view().learners)), c.want)
		})
	}
}

func TestNoteStandby_AFormerStandbyStaysOneUntilItHasAnotherRole(t *testing.T) {
	m := Lone(config.Default())
	isStandby := func(learner bool, role Role) bool {
		m.opts.Config.AsyncLearner = learner
		m.update(func(v *view) { v.role = role })
		m.noteStandby()
		return m.saved.Standby
	}
	assert.False(t, isStandby(false, Slave), "a slave")
	assert.True(t, isStandby(true, Slave), "a learner")
	assert.True(t, isStandby(false, Slave), "without asyncLearner, before it follows a master")
	assert.False(t, isStandby(false, Master), "as the master")
}

func TestLookOut_AsksEveryBrokerThatMayKnowOfAGeneration(t *testing.T) {
	for name, c := range map[string]struct {
		master                               int64
		inSync                               []int64
		unlistedLearner, beforeLeading, asks bool
	}{
		"a slave in sync":      {master: 1, inSync: []int64{1, 2}},
		"a slave out of sync":  {master: 1, inSync: []int64{1}, asks: true},
		"nobody leads":         {inSync: []int64{1, 2}, asks: true},
		"before leading":       {master: 1, inSync: []int64{1, 2}, beforeLeading: true, asks: true},
		"a remembered learner": {master: 1, inSync: []int64{1}, unlistedLearner: true, asks: true},
	} {
		t.Run(name, func(t *testing.T) {
			var asked atomic.Bool
			addr := rig.Listen(t, func(*remoting.Exchange) error {
				asked.Store(true)
				return errors.New("no status now")
			})
			m := Lone(config.Default())
			defer m.peers.pool.Close()
			p, now := &elected{session: newSession(m)}, &verdict{State: stateOf(c.master, 1, c.inSync...)}
			if c.unlistedLearner {
				m.update(func(v *view) { v.learners = map[string]int64{addr: 2} })
			} else {
				now.members = []remoting.ReplicaIdentity{{BrokerID: 2, BrokerAddress: addr}}
			}
			p.lookOut(t.Context(), now, c.beforeLeading)
			assert.Equal(t, asked.Load(), c.asks)
			assert.Equal(t, slices.Contains(p.outsiders.last.Load().gone, addr), c.unlistedLearner, "it counts as gone")
		})
	}
}

func TestAges_GrowWhileAStandbyIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a ages
		assert.Equal(t, a.note(1, false, 0), 0)
		time.Sleep(time.Second)
		assert.Equal(t, a.note(1, false, 0), 1000, "since the first look")
		assert.Equal(t, a.note(1, true, 200), 200)
		time.Sleep(time.Second)
		assert.Equal(t, a.note(1, false, 0), 1200, "since it last had the whole log")
	})
}

func TestDescribeSites_ASlaveThatLastSawItsMasterAtTheOtherSiteIsAStandby(t *testing.T) {
	for learnerID, want := range map[int64]bool{0: true, 9: false} {
		var s Status
		var v view
		v.role, v.learners = Slave, map[string]int64{"site2:10911": learnerID}
		new(Member).describeSites(&s, &v)
		assert.Equal(t, s.Standby, want, "with a learner that had the ID %d", learnerID)
	}
}

func TestPromote_IsToBeRepeatedWhileAnOutrankedMasterStepsDown(t *testing.T) {
	m := Lone(config.Default())
	m.update(func(v *view) { v.role, v.outranked = Master, Superior{Generation: 1} })
	_, err := m.Promote(t.Context(), Change{})
	_, notYet := errors.AsType[notYetError](err)
	assert.True(t, notYet, "got %v", err)
}
