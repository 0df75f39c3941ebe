package recovery

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestPlan(t *testing.T) {
	member := func(id int64, log *Log) Broker { return Broker{ID: id, Address: fmt.Sprint("m", id), Log: log} }
	applicant := func(id int64, log *Log) Broker {
		return Broker{ID: id, Address: fmt.Sprint("a", id), Applicant: true, Log: log}
	}
	for name, c := range map[string]struct {
		epoch   int32
		brokers []Broker
		want    string // master, adopted and removed, or a part of the error
	}{
		"all answer":           {3, []Broker{member(1, &Log{Epoch: 3, End: 9, Leads: true}), member(2, &Log{Epoch: 3, End: 9})}, "m1 [] []"},
		"nobody answers":       {3, []Broker{member(1, nil), member(2, nil)}, "no broker"},
		"only a replacement":   {3, []Broker{member(1, nil), member(4, &Log{})}, "no broker"},
		"only a standby":       {3, []Broker{member(1, nil), member(4, &Log{Epoch: 3, End: 9, Standby: true})}, "no broker"},
		"one survivor":         {3, []Broker{member(1, nil), member(2, &Log{Epoch: 2, End: 5}), member(3, nil)}, "m2 [] [m1 m3]"},
		"one without messages": {3, []Broker{member(1, nil), member(2, &Log{Epoch: 3}), member(4, &Log{})}, "m2 [] [m1]"},
		"an outdated table":    {3, []Broker{member(1, &Log{Epoch: 3, End: 9}), member(2, &Log{Epoch: 4, End: 8})}, "m2 [] []"},
		"a slave that was asked later than its master": {
			3, []Broker{member(1, nil), member(2, &Log{Epoch: 3, End: 9}), member(3, &Log{Epoch: 3, End: 8, Leads: true})}, "m3 [] [m1]"},
		"a standby with a longer log": {
			3, []Broker{member(1, nil), member(2, &Log{Epoch: 3, End: 5}), member(4, &Log{Epoch: 3, End: 9, Standby: true})}, "the standby at m4"},
		"a standby that was asked later than its master": {
			3, []Broker{member(2, &Log{Epoch: 3, End: 5, Leads: true}), member(4, &Log{Epoch: 3, End: 9, Standby: true})}, "m2 [] []"},
		"a broker that only the command cannot reach": {
			3, []Broker{{ID: 1, Address: "m1", Heard: true}, member(2, &Log{Epoch: 3, End: 5})}, "m1 sends heartbeats"},
		"a group that only the command cannot reach": {3, []Broker{{ID: 1, Address: "m1", Heard: true}}, "m1 sends heartbeats"},
		"an old store beside a new group that serves": {
			1, []Broker{member(1, &Log{Epoch: 1, End: 5, Leads: true}), applicant(2, &Log{Epoch: 9, End: 99})}, "different logs"},
		"controllers without state": {
			0, []Broker{member(1, &Log{}), applicant(1, &Log{Epoch: 7, End: 5}), applicant(2, &Log{Epoch: 7, End: 9})}, "a2 [a1 a2] [m1]"},
		"a broker that an earlier recovery has removed": {
			1007, []Broker{member(2, &Log{Epoch: 1007, End: 5}), member(4, nil), applicant(1, &Log{Epoch: 9, End: 99})}, "m2 [] [m4]"},
		"such a broker beside controllers without state": {
			0, []Broker{applicant(2, &Log{Epoch: 1007, End: 5}), applicant(1, &Log{Epoch: 9, End: 99})}, "a2 [a2] []"},
		"the original of a restored group": {
			1, []Broker{member(1, &Log{Generation: 1, Epoch: 1, End: 5}), applicant(2, &Log{Epoch: 9, End: 99})}, "m1 [] []"},
	} {
		g := Group{Epoch: c.epoch, Brokers: c.brokers}
		change, err := g.Plan()
		if err != nil {
			assert.Contains(t, err.Error(), c.want, name)
		} else {
			address := func(b Broker) string { return b.Address }
			got := fmt.Sprint(change.Master.Address, " ", collect.Map(change.Adopted, address), collect.Map(change.Removed, address))
			assert.Equal(t, got, c.want, name)
		}
	}
}

func TestPlan_KeepsAMasterThatHasJustBeenElected(t *testing.T) {
	g := Group{Epoch: 4, Master: 2, Brokers: []Broker{{ID: 1, Log: &Log{Epoch: 3, End: 9, Leads: true}}, {ID: 2, Log: &Log{Epoch: 3, End: 8}}}}
	change, err := g.Plan()
	assert.NoError(t, err)
	assert.Equal(t, change.Master.ID, 2)
}
