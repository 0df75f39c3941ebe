package ha

import (
	"testing"

	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/traffic"
	"github.com/wheelmq/wheelmq/test/suite"
)

// TestWaiting fails over and back while delayed messages, timers, open transactions and popped messages wait.
func TestWaiting(t *testing.T) {
	suite.Nightly(t)
	mixes(t, func(t *testing.T, kinds []string) {
		g := group.Start(t, group.Options{NameServer: kinds[2], Controllers: 1})
		g.StartBrokers(steady(), traffic.SetUp(t), kinds[:2]...)
		load := traffic.Start(t, g, traffic.Options{})
		for range 2 {
			load.AwaitSends(sendsPerTerm())
			master := g.AwaitWhole()
			master.Kill()
			load.AwaitSends(20)
			master.Start()
			g.AwaitWhole()
		}
		check(t, g, load, g.AwaitWhole)
	}, "ours-ours-ours", "ours-peer-ours", "peer-ours-peer")
}

// sendsPerTerm keeps a master for longer than its slave takes to copy the progress: 10 s for RocketMQ.
func sendsPerTerm() int {
	if withJava() {
		return 400
	}
	return 100
}
