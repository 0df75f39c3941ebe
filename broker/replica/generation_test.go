package replica

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestCheckWithoutMaster_AGenerationNeedsTheFormerMaster(t *testing.T) {
	own, last := Status{Address: "own", MaxOffset: 9}, &finalOffset{MaxOffset: 9, master: "a"}
	slave := func(addr, master string, end int64) []peer {
		return []peer{{Status: Status{Role: Slave, MasterAddress: master, MaxOffset: end}, addr: addr, native: true}}
	}
	for name, c := range map[string]struct {
		group   []peer
		allowed bool
	}{
		"nobody answers":         {},
		"another slave answers":  {group: slave("b", "", 9)},
		"it has another master":  {group: slave("a", "b", 9)},
		"it has another log end": {group: slave("a", "", 0)},
		"it was demoted":         {slave("a", "", 9), true},
		"it has handed over":     {slave("a", "own", 9), true},
	} {
		remembered := map[string]int64{"a": 0}
		assert.NoError(t, checkWithoutMaster(own, last, c.group, remembered, false), name)
		assert.Equal(t, checkWithoutMaster(own, last, c.group, remembered, true) == nil, c.allowed, name)
	}
}

func TestCheckGeneration(t *testing.T) {
	outranked := Status{Role: Slave, Outranked: Superior{Generation: 2}}
	for name, c := range map[string]struct {
		own, other Status
		allowed    bool
	}{
		"no generation":                     {allowed: true},
		"outranked":                         {own: outranked},
		"a peer is outranked":               {other: outranked},
		"a master of an earlier generation": {own: outranked, other: Status{Role: Master, Generation: 1}},
		"a slave of that generation":        {own: outranked, other: Status{Role: Slave, Generation: 2}},
		"a master of that generation":       {outranked, Status{Role: Master, Generation: 2}, true},
	} {
		assert.Equal(t, checkGeneration(c.own, []peer{{Status: c.other}}) == nil, c.allowed, name)
	}
}

func TestReplacesControllers_BelievesOnlyTheGroup(t *testing.T) {
	full, empty := Status{LogID: "x", MaxOffset: 9}, Status{LogID: "y"}
	for name, c := range map[string]struct {
		own, other Status
		want       bool
	}{
		"the standby":                   {full, Status{LogID: "x", Generation: 1}, true},
		"an outranked member":           {full, Status{LogID: "x", Mode: Controlled, Outranked: Superior{Generation: 1}}, true},
		"another log":                   {full, Status{LogID: "z", Generation: 1}, false},
		"another cluster":               {full, Status{LogID: "x", Cluster: "other", Generation: 1}, false},
		"an empty log":                  {empty, Status{LogID: "x", Generation: 1}, true},
		"an empty log, another cluster": {empty, Status{LogID: "x", Cluster: "other", Generation: 1}, false},
		"a store that reopens":          {Status{}, Status{LogID: "z", Generation: 1}, false},
	} {
		assert.Equal(t, replacesControllers(&c.other, &c.own), c.want, name)
	}
}

func TestSupersedes_PassesAGenerationOn(t *testing.T) {
	other := Status{Role: Slave, Generation: 1, Outranked: Superior{Generation: 2}}
	assert.True(t, supersedes(&other, &Status{Role: Master, Generation: 1, Epoch: 4}))
	assert.False(t, supersedes(&other, &Status{Role: Master, Generation: 2, Epoch: 1}), "the master of that generation")
	assert.False(t, supersedes(&other, &Status{Role: Master, Generation: 1}), "the winner of two restores")
}

func TestVerdict_CountsNoLearner(t *testing.T) {
	v := &verdict{learners: map[string]int64{"c": 3}, members: []remoting.ReplicaIdentity{
		{BrokerAddress: "a", Alive: true}, {BrokerAddress: "b"}, {BrokerAddress: "c", Alive: true},
	}}
	assert.Equal(t, v.size(), 2)
	assert.Equal(t, v.living(), 1)
}

func TestSuperior_ARestoredCopyHasItsOwnRunbook(t *testing.T) {
	for by, page := range map[string]string{"the store that writes its backup now": "backup-behind.md", "b:1": "site-lost.md"} {
		s := Status{Outranked: Superior{Generation: 1, By: by}}
		assert.Contains(t, s.promotion("promote it"), page)
		assert.ErrorContains(t, checkGeneration(s, nil), page)
	}
}
