package namesrv

import (
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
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

	kept := table.outages["a"].queues
	assert.True(t, len(kept) == 1, "it remembers %v, want one topic", kept)
	entries := hook.AllEntries()
	assert.True(t, len(entries) == 1 && entries[0].Data["topics"] == 2, "it logs %v, want one entry for 2 topics", entries)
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
	got := route.Forgotten
	assert.True(t, len(got) == maxForgotten-1 && got[0] == "3" && got[len(got)-1] == "2", "the route names %q", got)
}

// A fault rule hides the local broker and no other.
func TestMissing(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		missing func(topic string) bool
		asked   []string
		topic   string // of the route
		routed  bool   // by the local broker
		listed  bool
	}{
		"everywhere":      {func(string) bool { return true }, []string{"T", "", "", ""}, "T", false, false},
		"for a topic":     {func(topic string) bool { return topic == "T" }, []string{"T", "", "", ""}, "T", false, true},
		"for another":     {func(topic string) bool { return topic == "U" }, []string{"T", "", "", ""}, "T", true, true},
		"not its topic":   {func(string) bool { return true }, []string{"", "", ""}, "foreign", false, false},
		"no topic at all": {func(string) bool { return true }, []string{"", "", ""}, "none", false, false},
		"nothing missing": {func(string) bool { return false }, []string{"T", "", "", ""}, "T", true, true},
		"nobody is asked": {nil, nil, "T", true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var mu sync.Mutex // guards asked
			var asked []string
			f := start(t, "", func(ns *Server) {
				if tc.missing != nil {
					ns.opts.Missing = func(topic string) bool {
						mu.Lock()
						defer mu.Unlock()
						asked = append(asked, topic)
						return tc.missing(topic)
					}
				}
			})
			f.ns.RegisterLocal(localBroker(10911))
			foreign := brokerA
			foreign.topics = []string{"foreign", "T2"}
			foreign.register(f.dial("127.0.0.1"))
			p := f.dial("127.0.0.1")
			reply := p.call(remoting.GetRouteInfoByTopic, []string{"topic", tc.topic}, nil)
			got := strings.Contains(string(reply.Body), "local")
			assert.Equal(t, got, tc.routed, "route: code %d, %s", reply.Code, reply.Body)
			assert.Equal(t, reply.Code == 0, tc.routed || tc.topic == "foreign", "route: code %d", reply.Code)
			for code, mark := range map[int32]string{106: `"local"`, 901: "127.0.0.1:10911", 304: `"local"`} {
				body := string(p.must(code, []string{"clusterName", "C", "brokerName", "local"}, nil).Body)
				assert.Equal(t, strings.Contains(body, mark), tc.listed, "request %d: %s", code, body)
			}
			mu.Lock()
			defer mu.Unlock()
			assert.EqualSlices(t, asked, tc.asked, "asked about")
		})
	}
}
