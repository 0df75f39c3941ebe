package interchange

import (
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// TestStore_HalfMessagesThroughTheOther has transactions wait while the other server takes the store
// over: what has ended stays ended, what is open is asked for there, and its commit counts.
func TestStore_HalfMessagesThroughTheOther(t *testing.T) {
	requireRocketMQ(t)
	for _, c := range []struct{ writer, reader string }{{peer.Ours, peer.Real}, {peer.Real, peer.Ours}} {
		t.Run(c.writer+", "+c.reader, func(t *testing.T) {
			t.Parallel()
			dir := peer.HomeDir(t)
			first := peer.StartIn(t, c.writer, dir, askingConf(configuration()))
			w := wire.Dial(t, first.BrokerAddr)
			w.MustCreateTopic(t, "Deals", 1)
			deal(t, w)
			// The real broker writes ends down three seconds later.
			suite.Eventually(t, patience, "the ends are written down", func() bool { return w.MaxOffset(t, wire.OpTopic, 0) > 0 })
			first.Stop()

			second := peer.StartIn(t, c.reader, dir, askingConf(brokerConf(t, first.StoreDir)))
			r := wire.Dial(t, second.BrokerAddr)
			wantOpenDeal(t, r)
			// The real broker may ask once more before it has written the commit down.
			if q, ok := r.Question(t, producers, 5*time.Second); ok && (q.Half.UniqKey != "open" || c.reader == peer.Ours) {
				t.Errorf("asked about %s, too", q.Half.UniqKey)
			}
		})
	}
}

// askingConf has a server ask soon, but not before the real broker has written down what has ended:
// it would take that for open.
func askingConf(conf map[string]string) map[string]string {
	conf["transactionTimeOut"], conf["transactionCheckInterval"] = "5000", "3000"
	return conf
}
