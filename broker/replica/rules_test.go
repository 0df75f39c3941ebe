package replica

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	controller "github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/ha"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func stateOf(master int64, epoch int32, inSync ...int64) controller.State {
	return controller.State{MasterInfo: remoting.MasterInfo{MasterBrokerID: master, MasterEpoch: epoch}, SyncStateSet: inSync}
}

// The test reads the table in the package comment. The broker has id 1, address "m", epoch 5 and generation 2.
func TestActions_FollowTheTableOfStates(t *testing.T) {
	named := func(master int64, epoch int32) func(Role) action {
		v := &verdict{State: stateOf(master, epoch)}
		return func(role Role) action { return v.next(standing{role: role, id: 1, epoch: 5, resigned: 4}) }
	}
	findsIn := func(generation int64, addr string, role Role, epoch int64) func(Role) action {
		var group []peer
		if addr != "" {
			group = []peer{{Status: Status{Address: addr, Role: role, Epoch: epoch, Generation: generation}, addr: addr, native: true}}
		}
		return func(own Role) action {
			next, _ := nextWithPeers(&Status{Address: "m", Role: own, Epoch: 5, Generation: 2, MasterAddress: "last"}, group)
			return next
		}
	}
	finds := func(addr string, role Role, epoch int64) func(Role) action { return findsIn(2, addr, role, epoch) }
	rows := map[string]func(Role) action{
		"no epoch after the last hand-over":     named(1, 4),
		"this broker, in the broker's epoch":    named(1, 5),
		"this broker, in a later epoch":         named(1, 7),
		"another broker":                        named(2, 6),
		"no master":                             named(0, 6),
		"nobody":                                finds("", "", 0),
		"its last master as a slave":            finds("last", Slave, 5),
		"a slave of a later epoch":              finds("z", Slave, 6),
		"a master of an earlier epoch":          finds("a", Master, 4),
		"a master of its epoch, higher address": finds("z", Master, 5),
		"a master of its epoch, lower address":  finds("a", Master, 5),
		"a master of a later epoch":             finds("z", Master, 6),
		"a master of an earlier generation":     findsIn(1, "a", Master, 9),
		"a slave of a later generation":         findsIn(3, "z", Slave, 1),
		"a master of a later generation":        findsIn(3, "z", Master, 1),
	}
	names := strings.Fields("wait lead keepLeading stepDown follow unfollow announce")
	text := require.Value(os.ReadFile("doc.go"))(t)
	for _, cells := range regexp.MustCompile(`(?m)^//\t(.+?)  +(\w+) +(\w+) +(\w+)$`).FindAllStringSubmatch(string(text), -1) {
		decide := rows[cells[1]]
		assert.True(t, decide != nil || cells[2] == string(Unknown), "the row %q has no test", cells[1])
		for i, role := range []Role{Unknown, Slave, Master} {
			if decide != nil && names[decide(role)] != cells[2+i] {
				t.Errorf("%s, as %s: %s, want %s", cells[1], role, names[decide(role)], cells[2+i])
			}
		}
		delete(rows, cells[1])
	}
	for row := range rows {
		t.Errorf("the table lacks the row %q", row)
	}
}

func TestLease_Fence(t *testing.T) {
	at := func(s int64) func() time.Time { return func() time.Time { return time.Unix(s, 0) } }
	for name, c := range map[string]struct {
		master          int64
		silent, dropped bool
		epoch, latest   int32
		unanimous       bool
		seconds         int64
		want            error
	}{
		"within two thirds of the timeout": {master: 1, epoch: 7, latest: 7, seconds: 19},
		"after them":                       {master: 1, epoch: 7, latest: 7, seconds: 20, want: errNoLease},
		"after them, but unanimous":        {master: 1, epoch: 7, latest: 7, seconds: 99, unanimous: true},
		"of another epoch":                 {master: 1, epoch: 8, latest: 8, want: errNoLease},
		"another broker is named":          {master: 2, epoch: 7, latest: 7, want: errNoLease},
		"without a heartbeat":              {master: 1, epoch: 7, latest: 7, silent: true, want: errNoLease},
		"dropped before the answer":        {master: 1, epoch: 7, latest: 7, dropped: true, want: errNoLease},
		"a later epoch is known":           {master: 1, epoch: 7, latest: 8, unanimous: true, want: errDeposed},
	} {
		var l lease
		q := l.ask(at(0)(), 30*time.Second)
		if c.dropped {
			l.drop()
		}
		l.answer(q, stateOf(c.master, 7).MasterInfo, 1, !c.silent)
		assert.Equal(t, l.fence(c.epoch, c.latest, c.unanimous, at(c.seconds)), c.want, name)
	}
}

func TestHandOver_ChoosesASuccessor(t *testing.T) {
	v := &verdict{members: []remoting.ReplicaIdentity{
		{BrokerID: 1, BrokerAddress: "a"}, {BrokerID: 2, BrokerAddress: "b"}, {BrokerID: 3, BrokerAddress: "c"},
		{BrokerID: 4, BrokerAddress: "away"}, {BrokerID: 5, BrokerAddress: "behind"},
	}}
	status := ha.ServerStatus{InSync: ha.SyncStateSet{Members: []int64{1, 2, 3, 4}}, Replicas: []ha.Replica{{ID: 2}, {ID: 3}, {ID: 5}}}
	for wanted, want := range map[string]string{"": "b c", "c": "c", "away": "", "behind": ""} {
		_, addrs := v.successors(status, wanted)
		assert.True(t, strings.Join(addrs, " ") == want, "wanting %q: the successors are %v, want %q", wanted, addrs, want)
	}
	late := errors.New("no tables")
	for want, got := range map[int]int{
		1:  chooseSuccessor([]int64{2, 3}, []ha.Replica{{ID: 2}, {ID: 3}}, []error{late, nil}),
		0:  chooseSuccessor([]int64{2, 3}, []ha.Replica{{ID: 2}}, []error{late, late}),
		-1: chooseSuccessor([]int64{2, 3}, nil, []error{late, late}),
	} {
		assert.Equal(t, got, want, "chose")
	}
}

func TestVerdict_IgnoresWhatIsMeantForAnotherHolderOfTheID(t *testing.T) {
	state := stateOf(1, 3, 1)
	state.MasterAddress = "other"
	v, holder := newVerdict(state, remoting.ReplicasInfo{}, 1, "own")
	if holder != "other" || v.next(standing{role: Master, id: 1, epoch: 3}) != stepDown || v.callsForElection(1, 0) {
		t.Errorf("%q holds the id: %+v", holder, v)
	}
}
