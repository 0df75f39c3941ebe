package interchange

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// TestStore_LightQueuesThereAndBack moves light queues from RocketMQ's files to WheelMQ, by an export back, and here again.
func TestStore_LightQueuesThereAndBack(t *testing.T) {
	requireRocketMQ(t)
	t.Parallel()
	const parent, all, failed, deleted, later = "Parent", "%LMQ%a%+%", "%LMQ%failed", "%LMQ%deleted", "%LMQ%later"
	conf := configuration()
	conf["enableLmq"], conf["enableMultiDispatch"] = "true", "true"
	var c *wire.Conn
	start := func(kind, dir string) *peer.Target {
		server := peer.StartIn(t, kind, dir, conf)
		c = wire.Dial(t, server.BrokerAddr)
		return server
	}
	send := func(body string, names ...string) wire.Sent {
		return c.MustSend(t, wire.Send{
			Topic: parent, Body: []byte(body), Properties: wire.Properties("TAGS", "T", "INNER_MULTI_DISPATCH", strings.Join(names, ",")),
		})
	}
	want := func(name, bodies string) {
		t.Helper()
		var got []string
		defer func() { t.Logf("%s holds %q", name, got) }()
		suite.Eventually(t, patience, name+" holds "+bodies, func() bool {
			got = wire.Bodies(c.PullAll(t, wire.Pull{Group: "%LMQ%reader", Topic: name}))
			return strings.Join(got, " ") == bodies
		})
	}

	dir := peer.HomeDir(t)
	server := start(peer.Real, dir)
	c.MustCreateTopic(t, parent, 1)
	wire.Introduce(t, server.BrokerAddr, group, parent)
	send("1", all, deleted)
	c.SendBack(t, group, parent, send("2", failed).CommitLogOffset, -1).Must(t)
	send("3", all, failed)
	want(all, "1 3")
	want(failed, "2 2") // RocketMQ has given the dead letter the place of the next message
	c.Call(t, deleteTopicInBroker, map[string]string{"topic": deleted}, nil).Must(t)
	server.Stop()
	wantSound(t, server.StoreDir)

	server = start(peer.Ours, dir)
	send("4", all, failed, later)
	want(all, "1 3 4")
	want(failed, "2 3 4")
	want(deleted, "")
	server.Stop()
	copied, _ := export(t, server.StoreDir)

	server = start(peer.Real, copied)
	send("5", all, later)
	want(all, "1 3 4 5")
	want(failed, "2 3 4")
	want(later, "4 5")
	server.Stop()

	server = start(peer.Ours, copied)
	send("6", all, later)
	want(all, "1 3 4 5 6")
	want(failed, "2 3 4")
	want(later, "4 5 6")
	server.Stop()
	wantSound(t, server.StoreDir)
}
