package admin

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
)

func TestAssess_NamesTheWorstProblemFirst(t *testing.T) {
	status := func(addr string, role replica.Role, end int64) replica.Status {
		return replica.Status{Address: addr, Role: role, MaxOffset: end}
	}
	a, b, c := status("a:1", replica.Master, 9), status("b:1", replica.Slave, 2), status("c:1", replica.Slave, 5)
	dead := Replica{Status: status("d:1", replica.Unknown, 0), Error: "refused", controlled: true, InSync: true}
	stopped := func(id int64) *Replica {
		r := dead
		r.BrokerID = id
		return &r
	}
	copying := b
	copying.MasterAddress, copying.Upstream = "a:1", &replica.Link{Connected: true}
	survivor, standby := status("e:1", replica.Master, 0), b
	survivor.Generation, a.Epoch, standby.Standby = 1, 7, true
	outranked := standby
	outranked.Outranked = replica.Superior{Generation: 2, By: "e:1"}
	waiting := b
	waiting.Problems = []replica.Problem{{What: "waits for its bucket"}}
	for want, replicas := range map[string][]*Replica{
		"elected broker that has not become master":   {{Status: waiting, controlled: true, elected: true, InSync: true}},
		"failed over to another site in generation 2": {{Status: outranked}},
		"The first site returns":                      {{Status: outranked}, {Status: c}},
		"b:1 is connected to a:1":                     {{Status: copying}, {Status: c}},
		"promote --force c:1":                         {{Status: b}, {Status: c}},
		"start d:1":                                   {{Status: b, controlled: true}, &dead},
		"controller forget g 1 2 -a":                  {stopped(2), stopped(1)},
		"several masters: a:1 and e:1":                {{Status: a}, {Status: status("e:1", replica.Master, 0)}},
		"the controller has replaced it":              {{Status: a, routed: true, controlled: true}},
		"stop a:1, which is only at epoch 7":          {{Status: a}, {Status: survivor}},
		"promote --site --force":                      {{Status: standby}},
		"another brokerName":                          {{Status: a}, {Status: replica.Status{Role: replica.Master, Cluster: "other", Generation: 1}}},
		"namesrvAddr":                                 {{Status: a}},
		"not in sync and 4 bytes behind":              {{Status: a, routed: true}, {Status: b, learner: true}, {Status: c}},
	} {
		topology := Topology{Groups: []*ReplicaGroup{{Name: "g", Replicas: replicas}}}
		if topology.assess(); len(topology.Problems) == 0 || !strings.Contains(fmt.Sprint(topology.Problems[0]), want) {
			t.Errorf("got %v, want %q first", topology.Problems, want)
		}
	}
}

func TestAssess_ARestoredCopyIsNoOtherSite(t *testing.T) {
	replaced := replica.Status{Role: replica.Slave, Outranked: replica.Superior{Generation: 1, By: finding.ByRestoredCopy}}
	topology := Topology{Groups: []*ReplicaGroup{{Name: "g", Replicas: []*Replica{{Status: replaced}}}}}
	topology.assess()
	first := topology.Findings[0]
	assert.Contains(t, first.Evidence, "a restored copy")
	assert.Contains(t, first.Cure, "backup-behind.md")
	assert.Contains(t, first.Runbook, "backup-behind.md")
}

func TestAssess_ForgetsNoRunningSlave(t *testing.T) {
	const forget = "wheelmq controller forget g 2 -a c:1"
	for id, advised := range map[int64]bool{2: false, 21: true} { // a replaced store has another ID
		master := replica.Status{BrokerID: 1, Role: replica.Master, Problems: []replica.Problem{
			{State: "degraded", What: "broker 2 at b:1 is not connected", Remedy: "start it, or run " + forget, Command: forget},
		}}
		slave := replica.Status{BrokerID: id, Address: "b:1", Role: replica.Slave}
		topology := Topology{Groups: []*ReplicaGroup{{Name: "g", Replicas: []*Replica{{Status: master, routed: true}, {Status: slave}}}}}
		topology.assess()
		assert.Contains(t, fmt.Sprint(topology.Problems), "is not connected")
		assert.Equal(t, strings.Contains(fmt.Sprint(topology.Problems), forget), advised, "beside broker %d", id)
	}
}

func TestStandby_OfAGroupWithAGeneration(t *testing.T) {
	restored := replica.Status{Address: "master", Generation: 1, Mode: replica.Plain, Role: replica.Master}
	slave := replica.Status{Address: "slave", Generation: 1, Mode: replica.Plain, Role: replica.Slave}
	back := restored
	back.Standbys = []replica.Link{{}}
	for want, replicas := range map[string][]*Replica{
		"":       {{Status: restored}, {Status: slave}},
		"master": {{Status: back}, {Status: slave}},
		"slave":  {{Status: slave}},
	} {
		assert.Equal(t, cmp.Or((&ReplicaGroup{Replicas: replicas}).standby(), &Replica{}).Address, want)
	}
}

func TestPromoteStandby_AsksAnOutrankedMasterAgain(t *testing.T) {
	c := New(Options{})
	defer c.Close()
	master := replica.Status{Learner: true, Role: replica.Master, Generation: 1, Outranked: replica.Superior{Generation: 2}}
	change := c.promoteStandby(t.Context(), &ReplicaGroup{Replicas: []*Replica{{Status: master}}}, true)
	assert.False(t, change.Already)
	assert.Error(t, change.err, "the request, for which the test gives no address")
}

func TestAssess_TwoLeadersMatterWithinAGroup(t *testing.T) {
	for problems, configured := range [][]string{{"x:1"}, {"x:1", "y:1"}} {
		master := &Replica{Status: replica.Status{Role: replica.Master}, routed: true, controllers: configured}
		topology := Topology{
			Groups:      []*ReplicaGroup{{Name: "g", Replicas: []*Replica{master}}},
			Controllers: []*Controller{{Address: "x:1", Leader: true}, {Address: "y:1", Leader: true}},
		}
		topology.assess()
		assert.Len(t, topology.Problems, problems, "controllers %v", configured)
	}
}

func TestWithholds_TakesNoSilenceForANo(t *testing.T) {
	c := New(Options{})
	defer c.Close()
	assert.ErrorContains(t, rig.Err(c.Withholds(t.Context(), Broker{Addr: "no port"})), "cannot determine whether")
}

func TestAssess_ADuplicateMasterIsAProblemOfTheCluster(t *testing.T) {
	for kind, problems := range map[finding.Kind]int{finding.NoMaster: 1, finding.Parked: 0} {
		f := kind.Found("reported by a server that is both broker and name server", "")
		f.Severity = finding.Degraded
		master := &Replica{Status: replica.Status{Role: replica.Master}, routed: true, findings: []finding.Finding{f}}
		topology := Topology{Groups: []*ReplicaGroup{{Name: "g", Replicas: []*Replica{master}}}}
		topology.assess()
		assert.Len(t, topology.Problems, problems, "with %s", kind)
	}
}
