package namesrv

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestLiveness_ExpiresAtItsDeadline(t *testing.T) {
	f := startParallel(t, "", nil)
	broker, client := f.dial("127.0.0.1"), f.dial("127.0.0.1")
	b := brokerA
	b.timeout = "10000"
	b.register(broker)
	at := f.wire.NowMillis()
	// The watcher has armed its timer for the deadline, not for a period.
	await.Armed(t, f.wire, at+10_000)
	f.wire.Set(at + 6000)
	broker.must(remoting.QueryDataVersion, b.identity(), []byte(`{"counter":1,"stateVersion":0,"timestamp":7}`))
	f.wire.Set(at + 10_000)
	await.Armed(t, f.wire, at+16_000)
	require.True(t, client.routes("T"), "expired although renewed")
	f.wire.Set(at + 16_000)
	await.Until(t, "the route is gone", func() bool { return !client.routes("T") })
}

// BROKER_HEARTBEAT (904) renews a registration.
func TestHeartbeat(t *testing.T) {
	f := startParallel(t, "", nil)
	p := f.dial("127.0.0.1")
	b := brokerA
	b.timeout = "10000"
	b.register(p)
	at := f.wire.NowMillis()
	f.wire.Set(at + 6000)
	p.must(remoting.BrokerHeartbeat, []string{"brokerName", b.name, "brokerAddr", b.addr}, nil)
	f.wire.Set(at + 15_999)
	await.Armed(t, f.wire, at+16_000)
	brokers, _ := f.ns.table.Counts()
	assert.Equal(t, brokers, 1, "expired although its heartbeat came")
	got := p.call(remoting.BrokerHeartbeat, []string{"brokerName", b.name}, nil)
	assert.Equal(t, got.Code, remoting.SystemError, "without its address: %d %q", got.Code, got.Remark)
}

func TestConnClosed_RouteGoneAtOnce_UnlessRegisteredAnew(t *testing.T) {
	f := startParallel(t, "", nil)
	client := f.dial("127.0.0.1")
	first, second := f.dial("127.0.0.1"), f.dial("127.0.0.1")
	other := testBroker{name: "broker-b", addr: "127.0.0.7:10911", topics: []string{"U"}}
	brokerA.register(first)
	other.register(first)
	brokerA.register(second)
	_ = first.conn.Close()
	await.Until(t, "the other broker of the closed connection is gone", func() bool { return !client.routes("U") })
	require.True(t, client.routes("T"), "the fresh registration went with the old connection")
	_ = second.conn.Close()
	await.Until(t, "the route is gone", func() bool { return !client.routes("T") })
}

func TestUnregister_LateFarewell_KeepsFreshRegistration(t *testing.T) {
	f := startParallel(t, "", nil)
	old, fresh := f.dial("127.0.0.1"), f.dial("127.0.0.1")
	brokerA.register(old)
	brokerA.register(fresh)
	old.must(remoting.UnregisterBroker, brokerA.identity(), nil)
	require.True(t, fresh.routes("T"), "the fresh registration is gone")
	fresh.must(remoting.UnregisterBroker, brokerA.identity(), nil)
	require.False(t, fresh.routes("T"), "still routed after its own farewell")
}

func TestDataVersion(t *testing.T) {
	p := startParallel(t, "", nil).dial("127.0.0.1")
	ask := func(version string) (changedAndBody []string) {
		reply := p.must(remoting.QueryDataVersion, brokerA.identity(), []byte(version))
		v, _ := reply.Ext.Get("changed")
		return []string{string(v), string(reply.Body)}
	}
	const same = `{"counter":1,"stateVersion":0,"timestamp":7}`
	assert.EqualSlices(t, ask(same), []string{"true", ""}, "unknown broker")
	brokerA.register(p)
	assert.EqualSlices(t, ask(same), []string{"false", same}, "same version")
	assert.Equal(t, ask(`{"counter":2,"stateVersion":0,"timestamp":7}`)[0], "true", "newer version")
}

func TestTable_FollowsAFailover(t *testing.T) {
	table, own := NewTable(), func(r *Registration) string { return r.BrokerAddr }
	register := func(addr string, id, epoch int64) Result {
		r := Registration{HAServerAddr: "ha-" + addr, ConnID: uint64(addr[0]), KnowsActingMaster: true}
		r.BrokerName, r.BrokerAddr, r.BrokerID, r.Topics.DataVersion.StateVersion = "g", addr, id, epoch
		r.Topics.TopicConfigTable = map[string]remoting.TopicConfig{"T": {Perm: permReadWrite}, "U": {}}
		result, _ := table.Register(r, 0, own)
		return result
	}
	expect := func(when, want string) {
		t.Helper()
		route, _ := table.Route("T", own)
		got := fmt.Sprint(route.BrokerDatas[0].BrokerAddrs)
		require.True(t, got == want && route.QueueDatas[0].Perm == permReadWrite, "%s: %+v, want %s", when, route, want)
	}
	register("a", 0, 1)
	register("b", 2, 1)
	register("c", 3, 1)
	register("b", 0, 2)
	expect("a slave replaces a frozen master", "map[0:b 3:c]")
	register("a", 0, 1)
	table.Unregister(remoting.BrokerIdentity{BrokerName: "g", BrokerAddr: "a"}, 'a')
	table.ConnClosed('a')
	expect("the old master wakes and stops", "map[0:b 3:c]")
	assert.Equal(t, register("a", 1, 1), Result{"b", "ha-b"}, "a slave is told")
	table.ConnClosed('b')
	expect("the master is killed", "map[1:a 3:c]")
}

// After a partition, the kernel still delivers what a broker wrote to a connection that it has given up.
func TestTable_IgnoresALateRegistrationOverAnOldConnection(t *testing.T) {
	const oldConn, newConn = 1, 2
	for _, id := range []int64{0, 2} {
		table, own := NewTable(), func(r *Registration) string { return r.BrokerAddr }
		register := func(id int64, conn uint64) {
			identity := remoting.BrokerIdentity{BrokerName: "g", BrokerAddr: "a", BrokerID: id}
			table.Register(Registration{BrokerIdentity: identity, ConnID: conn}, 0, own)
		}
		register(0, oldConn)
		register(id, newConn)
		register(0, oldConn)
		table.ConnClosed(oldConn)
		got := table.Group("g", own).BrokerAddrs
		assert.True(t, len(got) == 1 && got[id] == "a", "got %v, want the broker under the id %d", got, id)
	}
}
