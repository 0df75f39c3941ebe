package namesrv

import (
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/base/compat"
	"github.com/wheelmq/wheelmq/internal/base/neighbors"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

func localBroker(port uint16) Registration {
	return Registration{
		BrokerIdentity: remoting.BrokerIdentity{BrokerName: "local", BrokerAddr: "10.1.2.3:10911", ClusterName: "C"},
		LocalPort:      port, Topics: testBroker{topics: []string{"T"}}.wrapper(),
	}
}

func TestLocalBroker_AdvertisedAsReached(t *testing.T) {
	t.Parallel()
	cases := []struct {
		name, profile, reach, want string
		port                       uint16
	}{
		{"through loopback", "", "127.0.0.1", "127.0.0.1:10911", 10911},
		{"through another address", "", "127.0.0.2", "127.0.0.2:10911", 10911},
		{"brokerIP1 is configured", "", "127.0.0.1", "10.1.2.3:10911", 0},
		{"as the real one", "5.5.0", "127.0.0.1", "10.1.2.3:10911", 10911},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			freeport.SkipUnlessLocal(t, tc.reach)
			f := startParallel(t, tc.profile, nil)
			f.ns.RegisterLocal(localBroker(tc.port))
			p := f.dial(tc.reach)
			for _, code := range []int32{105, 106, 901, 304} {
				body := string(p.must(code, []string{"topic", "T", "clusterName", "C", "brokerName", "local"}, nil).Body)
				assert.Contains(t, body, `"`+tc.want+`"`, "request %d: %s, want %s", code, body, tc.want)
			}
			used := f.set.Used()["advertise-reached-address"] > 0
			assert.Equal(t, used, tc.want != "10.1.2.3:10911", "difference used")
			f.wire.Set(f.wire.NowMillis() + 1_000_000)
			assert.True(t, p.routes("T"), "the local broker expired")
			f.ns.UnregisterLocal(localBroker(0).BrokerIdentity)
			assert.False(t, p.routes("T"), "still routed after UnregisterLocal")
		})
	}
}

// TestLocalBroker_AdvertisedTo: a configured address comes before the one that was reached, where there
// is one for the client.
func TestLocalBroker_AdvertisedTo(t *testing.T) {
	f := startParallel(t, "", nil)
	r := localBroker(20911)
	var told atomic.Value
	told.Store("mapped.example.org:31011")
	r.AdvertisedTo = func(reached, client netip.Addr) string {
		assert.True(t, reached.IsLoopback() && client.IsLoopback(), "reached %s, client %s", reached, client)
		return told.Load().(string)
	}
	f.ns.RegisterLocal(r)
	p := f.dial("127.0.0.1")
	body, _ := p.route("T")
	assert.Contains(t, body, `"mapped.example.org:31011"`, "route")
	told.Store("")
	body, _ = p.route("T")
	assert.Contains(t, body, `"127.0.0.1:20911"`, "the address that was reached")
}

func TestRoute_OfAFutureRetryTopic_NeverLeavesOutABrokerGroup(t *testing.T) {
	local := localBroker(10911)
	f := start(t, "", func(ns *Server) {
		ns.SetRetryShare(func(string) (remoting.QueueData, bool) {
			return remoting.QueueData{BrokerName: local.BrokerName, ReadQueueNums: 1, WriteQueueNums: 1, Perm: permReadWrite}, true
		})
	})
	f.ns.RegisterLocal(local)
	_, ok := f.dial("127.0.0.1").route("%RETRY%G")
	assert.True(t, ok, "no route with one broker group")

	f.join(testBroker{name: "broker-b", addr: "198.51.100.7:10911", version: 1, topics: []string{"T"}})
	body, _ := f.dial("127.0.0.1").route("%RETRY%G")
	assert.ContainsAll(t, body, `"broker-b"`, `"local"`, `"readQueueNums":1`)

	other := Registration{BrokerIdentity: remoting.BrokerIdentity{BrokerName: "other", BrokerAddr: "198.51.100.9:10911", ClusterName: "Other"}}
	other.Topics = testBroker{topics: []string{"U"}}.wrapper()
	f.ns.RegisterLocal(other)
	_, ok = f.dial("127.0.0.1").route("%RETRY%G")
	assert.False(t, ok, "a route that includes another cluster")
	other.ClusterName = local.ClusterName
	f.ns.RegisterLocal(other)
	_, ok = f.dial("127.0.0.1").route("%RETRY%G")
	assert.True(t, ok, "no route with one cluster")

	strict := Registration{BrokerIdentity: remoting.BrokerIdentity{BrokerName: "strict", BrokerAddr: "198.51.100.8:10911", ClusterName: "C"}}
	strict.Topics = testBroker{topics: []string{"T"}}.wrapper()
	delete(strict.Topics.TopicConfigTable, "TBW102")
	f.ns.RegisterLocal(strict)
	_, ok = f.dial("127.0.0.1").route("%RETRY%G")
	assert.False(t, ok, "a route although one broker group creates nothing")

	t.Setenv(compat.Env, string(compat.V040))
	body, _ = f.dial("127.0.0.1").route("%RETRY%G")
	assert.Contains(t, body, `"local"`, "as in 0.4.0")
}

func TestRoute_RetryTopic_EnsuredAtFirstQuery(t *testing.T) {
	t.Parallel()
	cases := []struct {
		name, profile, topic string
		allow, want          bool
	}{
		{"created", "", "%RETRY%G", true, true},
		{"refused by the broker", "", "%RETRY%G", false, false},
		{"not a retry topic", "", "G", true, false},
		{"no group", "", "%RETRY%", true, false},
		{"as the real one", "5.5.0", "%RETRY%G", true, false},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			f := startParallel(t, tc.profile, func(ns *Server) {
				ns.SetTopicEnsurer(func(topic string) bool {
					if !tc.allow {
						return false
					}
					r := localBroker(10911)
					r.Topics = testBroker{version: 2, topics: []string{topic}}.wrapper()
					ns.RegisterLocal(r)
					return true
				})
			})
			f.ns.RegisterLocal(localBroker(10911))
			_, ok := f.dial("127.0.0.1").route(tc.topic)
			assert.Equal(t, ok, tc.want, "routed")
		})
	}
}

func TestBrokerOnThisMachine_IsListedByItsStoreHostOnlyForATrack(t *testing.T) {
	const machine, loopback = `"198.51.100.7:10911"`, `"127.0.0.1:10911"`
	f := startParallel(t, "", nil)
	b := testBroker{name: "broker-a", addr: "198.51.100.7:10911", version: 1, topics: []string{"T", "%RETRY%g"}}
	body := require.Value(fastjson.Marshal(remoting.RegisterBrokerBody{TopicConfigSerializeWrapper: b.wrapper()}))(t)
	f.dial("127.0.0.1").must(remoting.RegisterBroker, append(b.identity(), "haServerAddr", "h", "wheelmqLoopbackAddr", "127.0.0.1:10911"), body)
	p := f.dial("127.0.0.1")
	for i, step := range []struct {
		code        int32
		topic, want string
	}{
		{remoting.GetRouteInfoByTopic, "T", loopback}, {remoting.GetBrokerClusterInfo, "", loopback},
		{remoting.GetRouteInfoByTopic, "%RETRY%g", loopback}, {remoting.GetBrokerClusterInfo, "", machine},
		{remoting.GetBrokerClusterInfo, "", loopback},
	} {
		assert.Contains(t, string(p.must(step.code, []string{"topic", step.topic}, nil).Body), step.want, "request %d", i)
	}
	remote := f.ns.overLoopback("127.0.0.1:10911", b.addr)(netip.MustParseAddr("198.51.100.7"), netip.MustParseAddr("198.51.100.8"))
	assert.Equal(t, remote, "", "a remote client gets the registered address")
}

func TestRoute_OfABrokerInAnotherContainer(t *testing.T) {
	const published, own = "127.0.0.1:20911", "172.17.0.2"
	bridge := func() neighbors.Routes {
		return neighbors.Routes{Networks: []netip.Prefix{netip.MustParsePrefix("172.17.0.0/16")}, Gateways: []netip.Addr{netip.MustParseAddr("172.17.0.1")}}
	}
	to := publishedAt(published, bridge, func(_, _ netip.Addr) string { return "inside" })
	for client, want := range map[string]string{"172.17.0.1": published, "192.0.2.7": published, "172.17.0.3": "inside", "127.0.0.1": "inside"} {
		assert.Equal(t, to(netip.MustParseAddr(own), netip.MustParseAddr(client)), want, client)
	}

	f := start(t, "", nil)
	b := testBroker{name: "broker-a", addr: "172.17.0.3:10911", version: 1, topics: []string{"T"}}
	body := require.Value(fastjson.Marshal(remoting.RegisterBrokerBody{TopicConfigSerializeWrapper: b.wrapper()}))(t)
	reply := f.dial("127.0.0.1").must(remoting.RegisterBroker, append(b.identity(), "haServerAddr", "h", "wheelmqPublishedAddr", published), body)
	taken, _ := reply.Ext.Get("wheelmqPublishedAddr")
	assert.Equal(t, string(taken), published, "the response says that the address is in effect")
	route, _ := f.dial("127.0.0.1").route("T")
	assert.Contains(t, route, b.addr, "a client in the name server's container")
}
