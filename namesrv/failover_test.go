package namesrv

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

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
		if got := fmt.Sprint(route.BrokerDatas[0].BrokerAddrs); got != want || route.QueueDatas[0].Perm != permReadWrite {
			t.Fatalf("%s: %+v, want %s", when, route, want)
		}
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
		if got := table.Group("g", own).BrokerAddrs; len(got) != 1 || got[id] != "a" {
			t.Errorf("got %v, want the broker under the id %d", got, id)
		}
	}
}
