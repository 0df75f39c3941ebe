package ha

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/traffic"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

var older = flag.String("older", os.Getenv("WHEELMQ_OLDER_BIN"), "a released `binary` with replication, to upgrade from and to go back to")

// A group of three is upgraded one server at a time under load, goes back, and is upgraded again. Each mix of versions
// has a master of either one, and an operator changes topics and groups on each.
func TestRollingUpgrade(t *testing.T) {
	if *older == "" {
		t.Skip("needs WHEELMQ_OLDER_BIN or -older")
	}
	t.Parallel()
	current := require.Value(peer.Binary())(t)
	g := group.Start(t, group.Options{NameServer: peer.Ours, Controllers: 3, Binary: *older})
	g.StartBrokers(traffic.Conf(), traffic.SetUp(t), peer.Ours, peer.Ours, peer.Ours)
	load := traffic.Start(t, g, traffic.Options{Seed: 1})
	operator := &operator{t: t, queues: make(map[string]int)}
	for _, binary := range []string{current, *older, current}[:suite.Sized(2, 3)] {
		for _, n := range g.Nodes() {
			n.Stop()
			n.Binary = binary
			n.Start()
			n.AwaitPort()
			g.Leader()
			master := g.AwaitInSync()
			load.AwaitSends(10)
			if n.Conf["brokerName"] == "" {
				continue
			}
			operator.verify(master)
			operator.change(master)
			if master != n {
				g.WheelMQ("promote", n.Addr, "--timeout", wire.Timeout.String())
				master = g.AwaitInSync()
				operator.verify(master)
				operator.change(master)
			}
		}
	}
	operator.verify(g.AwaitInSync())
	check(t, g, load, g.AwaitWhole)
}

// Request codes.
const allTopics, allGroups, deleteGroup, deleteTopic = 21, 201, 207, 215

// operator changes a few topics, and a group of the same name for each. It remembers what was acknowledged.
type operator struct {
	t      *testing.T
	serial int
	queues map[string]int // also the group's retries; 0 after a deletion
}

func (o *operator) change(master *group.Node) {
	for range 4 {
		o.serial++
		name := fmt.Sprint("changed", o.serial%5)
		if o.serial%3 == 0 {
			master.AwaitAnswer(deleteTopic, map[string]string{"topic": name}, nil)
			master.AwaitAnswer(deleteGroup, map[string]string{"groupName": name}, nil)
			o.queues[name] = 0
			continue
		}
		master.AwaitAnswer(wire.CreateTopic, wire.Topic{Name: name, Read: o.serial, Write: o.serial, Perm: wire.ReadWrite}.Header(), nil)
		master.AwaitAnswer(wire.UpdateSubscriptionGroup, nil, fmt.Appendf(nil, `{"groupName":%q,"retryMaxTimes":%d}`, name, o.serial))
		o.queues[name] = o.serial
	}
}

func (o *operator) verify(master *group.Node) {
	o.t.Helper()
	var tables struct {
		TopicConfigTable       map[string]struct{ ReadQueueNums int }
		SubscriptionGroupTable map[string]struct{ RetryMaxTimes int }
	}
	for _, code := range []int{allTopics, allGroups} {
		require.NoError(o.t, json.Unmarshal(master.AwaitAnswer(code, nil, nil).Body, &tables))
	}
	for name, want := range o.queues {
		about := fmt.Sprintf("%s on %s after change %d", name, master, o.serial)
		require.Equal(o.t, tables.TopicConfigTable[name].ReadQueueNums, want, "the queues of %s", about)
		require.Equal(o.t, tables.SubscriptionGroupTable[name].RetryMaxTimes, want, "the retries of %s", about)
	}
}
