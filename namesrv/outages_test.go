package namesrv

import (
	"strconv"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestTable_RemembersWhatAGroupHadWhenItLostItsMaster(t *testing.T) {
	table, now := NewTable(), int64(1000)
	table.nowMs = func() int64 { return now }
	register := func(id int64, addr string) {
		r := Registration{ConnID: uint64(id) + 1, EnableActingMaster: true}
		r.BrokerName, r.BrokerID, r.BrokerAddr = "a", id, addr
		r.Topics.TopicConfigTable = map[string]remoting.TopicConfig{
			"T": {WriteQueueNums: 4, Perm: permReadWrite}, "deleted": {WriteQueueNums: 4, Perm: permReadWrite}, "drained": {WriteQueueNums: 4, Perm: 4},
		}
		table.Register(r, now, func(r *Registration) string { return r.BrokerAddr })
	}
	want := func(topic string, outages ...remoting.Outage) {
		t.Helper()
		assert.EqualSlices(t, table.outagesOf(topic), outages, "%s has the outages", topic)
	}
	register(0, "master:1")
	register(1, "slave:1")
	table.ConnClosed(2)
	want("T")

	register(1, "slave:1")
	table.ConnClosed(1)
	now += 5
	table.ConnClosed(2)
	table.DeleteTopic("deleted", "")
	now += 5
	register(1, "slave:1")
	want("T", remoting.Outage{BrokerName: "a", WriteQueueNums: 4, AgeMs: 10})
	want("deleted")
	want("drained")

	register(0, "master:1")
	want("T")

	register(2, "master:1") // it steps down
	want("T", remoting.Outage{BrokerName: "a", WriteQueueNums: 4})
}

func TestTable_SaysHowManyTopicsOfAnOutageItForgets(t *testing.T) {
	log, hook := test.NewNullLogger()
	table := NewTable()
	table.log = log
	table.outages["large"] = &outage{queues: make(map[string]int32)}
	for i := range maxOutageTopics - 1 {
		table.outages["large"].queues[strconv.Itoa(i)] = 4
	}
	r := Registration{ConnID: 1}
	r.BrokerName, r.BrokerAddr = "a", "master:1"
	writable := remoting.TopicConfig{WriteQueueNums: 4, Perm: permReadWrite}
	r.Topics.TopicConfigTable = map[string]remoting.TopicConfig{"A": writable, "B": writable, "C": writable, "drained": {Perm: 4}}
	table.Register(r, 0, func(r *Registration) string { return r.BrokerAddr })
	table.ConnClosed(1)

	if kept := table.outages["a"].queues; len(kept) != 1 {
		t.Errorf("it remembers %v, want one topic", kept)
	}
	if entries := hook.AllEntries(); len(entries) != 1 || entries[0].Data["topics"] != 2 {
		t.Errorf("it logs %v, want one entry for 2 topics", entries)
	}
}

func TestTable_NamesTheLatestForgottenGroupsUntilTheyReturn(t *testing.T) {
	table := NewTable()
	for i := range maxForgotten + 1 {
		table.noteForgotten(strconv.Itoa(i))
	}
	table.noteForgotten("2")
	table.noteForgotten(string(make([]byte, maxForgottenName+1)))
	var r Registration
	r.BrokerName, r.BrokerAddr = "1", "master:1"
	advertise := func(r *Registration) string { return r.BrokerAddr }
	table.Register(r, 0, advertise)
	route, _ := table.routeWithOutages("T", advertise)
	if got := route.Forgotten; len(got) != maxForgotten-1 || got[0] != "3" || got[len(got)-1] != "2" {
		t.Errorf("the route names %q", got)
	}
}
