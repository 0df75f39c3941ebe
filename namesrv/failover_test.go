package namesrv

import (
	"fmt"
	"testing"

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
	if got := register("a", 1, 1); got != (Result{"b", "ha-b"}) {
		t.Errorf("a slave is told %+v", got)
	}
	table.ConnClosed('b')
	expect("the master is killed", "map[1:a 3:c]")
}
