package ha

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/traffic"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// TestLiveMoveFromFour takes over from a RocketMQ 4 master, which lacks most requests that a slave of 5 makes.
func TestLiveMoveFromFour(t *testing.T) {
	requireJava(t)
	t.Parallel()
	g := group.Start(t, group.Options{NameServer: peer.Ours})
	java := g.AddBroker(peer.Four, group.Conf{"messageDelayLevel": "1s 1h"})
	ours := g.AddBroker(peer.Ours, group.Conf{"messageDelayLevel": "1s 1h", "brokerRole": "SLAVE", "brokerId": "1"})
	java.Start()
	g.NameServer.AwaitAnswer(wire.GetRouteByTopic, map[string]string{"topic": "TBW102"}, nil)
	l, c := newLedger(t, g, java), wire.Dial(t, java.Addr)
	l.send(java, 2*moreThanAFile)
	delayed := func(level int, body string) wire.Send {
		return wire.Send{Topic: traffic.Topic, QueueID: 1, Properties: wire.Properties("DELAY", fmt.Sprint(level)), Body: []byte(body)}
	}
	c.MustSend(t, delayed(1, "delivered"))
	c.MustSend(t, delayed(2, "pending"))
	c.Settle(t, traffic.Topic, 1, 1)
	c.Commit(t, "push", traffic.Topic, 0, 7)

	ours.Start()
	awaitOffset(g, ours, "7")
	mqadmin(t, g, "updateBrokerConfig -k brokerRole -v SYNC_MASTER -b "+java.Addr, "success")
	l.send(java, moreThanAFile)
	g.WheelMQ("cluster", "-n", g.NameServer.Addr) // it exits with 0 only for a healthy group
	ours.Freeze()
	answer := c.Send(t, message("alone"))
	assert.Equal(t, answer.Code, wire.FlushSlaveTimeout, "the master does not wait for its slave: %v", answer)
	ours.Thaw()
	java.Stop()
	g.WheelMQ("promote", "--force", ours.Addr)
	l.send(ours, 1)
	l.verify(ours)
	awaitOffset(g, ours, "7")

	c = wire.Dial(t, ours.Addr)
	c.MustSend(t, delayed(1, "new")) // it follows any repeat of its level
	c.Settle(t, traffic.Topic, 1, 2)
	bodies := wire.Bodies(c.PullAll(t, wire.Pull{Group: "reader", Topic: traffic.Topic, QueueID: 1}))
	assert.EqualSlices(t, bodies, []string{"delivered", "new"}, "delayed messages")
	ours.Stop()
	count := g.WheelMQ("timers", "count", "--store", ours.Store)
	assert.True(t, regexp.MustCompile(`\n1 +in all`).MatchString(count), "want one pending message:\n%s", count)
}
