package election

import (
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/failover/recovery"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func groupOfThree(epoch int32) *Group {
	g := &Group{Name: "g", LastID: 3, Members: map[int64]Member{1: {Address: "a"}, 2: {Address: "b"}, 3: {Address: "c"}}, MasterEpoch: epoch}
	if epoch > 0 {
		g.InSync = []int64{1, 3}
	}
	return g
}

func TestRecover_ElectsASurvivorOutsideTheSetAndKeepsTheRemovedOut(t *testing.T) {
	g := groupOfThree(4)
	require.NoError(t, g.Recover(&recovery.Change{
		Epoch: 4, Master: recovery.Broker{ID: 2, Log: &recovery.Log{Epoch: 6}}, Removed: []recovery.Broker{{ID: 1}, {ID: 3}},
	}))
	assert.DeepEqual(t, g, &Group{
		Name: "g", LastID: 3 + maxMembers, Members: map[int64]Member{2: {Address: "b"}},
		Master: 2, MasterEpoch: 1006, UncleanEpoch: 1006, InSync: []int64{2}, InSyncEpoch: 1000,
	})
	assert.ErrorContains(t, g.Register(&remoting.RegisterReplicaRequest{BrokerID: 3, BrokerAddress: "c"}), "has no broker 3")
}

func TestRecover_AdoptsApplicantsInPlaceOfTheMembers(t *testing.T) {
	g, survivor := groupOfThree(0), recovery.Broker{ID: 1, Address: "s", Log: &recovery.Log{Epoch: 6}}
	require.NoError(t, g.Recover(&recovery.Change{Master: survivor, Adopted: []recovery.Broker{survivor}}))
	assert.DeepEqual(t, g.Members, map[int64]Member{1: {Address: "s"}})
	assert.True(t, g.LastID > maxMembers, "the ids of lost members would be given out again")
}

func TestRecover_ChangesNothingIfItFails(t *testing.T) {
	for _, c := range []recovery.Change{
		{Epoch: 4, Master: recovery.Broker{ID: 1}},
		{Epoch: 3, Master: recovery.Broker{ID: 1, Log: &recovery.Log{}}},
		{Epoch: 4, Master: recovery.Broker{ID: 1, Log: &recovery.Log{Epoch: 1<<31 - 1}}},
		{Epoch: 4, Master: recovery.Broker{ID: 1, Log: &recovery.Log{}}, Removed: []recovery.Broker{{ID: 1}}},
		{Epoch: 4, Master: recovery.Broker{ID: 1, Log: &recovery.Log{}}, Adopted: []recovery.Broker{{ID: 1}}},
	} {
		g := groupOfThree(4)
		assert.True(t, g.Recover(&c) != nil, "%+v", c)
		assert.DeepEqual(t, g, groupOfThree(4))
	}
}

func TestElect_NoEmptyBrokerBesideAnApplicant(t *testing.T) {
	beat := func(id int64, address string, end int64) (h remoting.ControllerHeartbeatRequest) {
		h.BrokerName, h.BrokerID, h.BrokerAddr, h.MaxOffset, h.TimeoutMillis = "g", id, address, end, 3000
		return h
	}
	for name, c := range map[string]struct {
		applicant remoting.ControllerHeartbeatRequest
		ageMs     int64
		ownEnd    int64
		force     bool
		elected   bool
	}{
		"with an unknown id":    {applicant: beat(9, "s", 5)},
		"with the same id":      {applicant: beat(1, "s", 5)},
		"a member that returns": {applicant: beat(2, "b", 5)},
		"an empty applicant":    {applicant: beat(9, "s", 0), elected: true},
		"one that has stopped":  {applicant: beat(9, "s", 5), ageMs: 3000, elected: true},
		"a broker with a log":   {applicant: beat(9, "s", 5), ownEnd: 1, elected: true},
		"force":                 {applicant: beat(9, "s", 5), force: true, elected: true},
	} {
		for _, epoch := range []int32{0, 4} {
			g, l, now := groupOfThree(epoch), NewLiveness(), time.Unix(100, 0)
			g.InSync = g.InSync[:min(len(g.InSync), 1)]
			l.Apply(c.applicant, now.Add(-time.Duration(c.ageMs)*time.Millisecond))
			l.Beat(beat(1, "a", c.ownEnd), 1, now)
			err := g.Elect(&remoting.ElectMasterRequest{BrokerID: 1, Force: c.force}, l.View(g, now, now), true)
			assert.Equal(t, g.Master == 1, c.elected, "%s, epoch %d: %v", name, epoch, err)
		}
	}
}

func TestApplicant_StillCountsUnderAnIDThatAnEmptyBrokerHasJustHeld(t *testing.T) {
	g, l, now := groupOfThree(0), NewLiveness(), time.Unix(100, 0)
	beat := func(id int64, address string, end int64) (h remoting.ControllerHeartbeatRequest) {
		h.BrokerName, h.BrokerID, h.BrokerAddr, h.MaxOffset, h.TimeoutMillis = "g", id, address, end, 3000
		return h
	}
	l.Apply(beat(2, "b", 5), now)
	l.Beat(beat(1, "a", 0), 1, now)
	l.Beat(beat(2, "empty", 0), 2, now)
	l.Beat(beat(3, "c", 0), 3, now)
	err := g.Elect(&remoting.ElectMasterRequest{BrokerID: 1}, l.View(g, now, now), false)
	assert.ErrorContains(t, err, "the broker at b has messages")
}
