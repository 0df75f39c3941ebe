package metrics

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

const (
	topic = "orders"
	group = "billing"
)

var limit = await.Scaled(3 * time.Minute)

// server is a server with metrics, and where they are.
type server struct {
	*peer.Target
	metrics string // host:port
}

func start(t *testing.T) *server {
	t.Helper()
	port := require.Value(peer.FreePort())(t)
	conf := map[string]string{"metricsExporterType": "PROM", "metricsPromExporterHost": "127.0.0.1", "metricsPromExporterPort": strconv.Itoa(port)}
	if peer.TargetKind() == peer.Real {
		conf["recallMessageEnable"], conf["timerWheelEnable"] = "true", "true"
	}
	return &server{Target: peer.StartTarget(t, conf), metrics: peer.Address(port)}
}

// load puts messages of every kind through a server: five plain ones, of which a group has
// committed three; one of a delay level and one timer, delivered; one timer of an hour; a
// transaction that is committed, one that is rolled back and one that is open; a message that is
// sent back.
func (s *server) load(t *testing.T) {
	t.Helper()
	c := wire.Dial(t, s.BrokerAddr)
	t.Cleanup(c.Close) // the clients stay
	c.MustCreateTopic(t, topic, 1)
	c.HeartbeatProducer(t, "producer-1", "shop")
	c.Heartbeat(t, wire.Member{ClientID: "consumer-1", Group: group, Subscriptions: map[string]string{topic: "*"}})
	for i := range 5 {
		c.MustSend(t, wire.Send{Topic: topic, Body: fmt.Append(nil, i)})
	}
	c.MustSend(t, wire.Send{Topic: topic, Body: []byte("level"), Properties: wire.Properties("DELAY", "1")})
	c.MustSend(t, wire.Send{Topic: topic, Body: []byte("timer"), Properties: wire.Properties("TIMER_DELAY_MS", "1000")})
	c.MustSend(t, wire.Send{Topic: topic, Body: []byte("far"), Properties: wire.Properties("TIMER_DELAY_SEC", "3600")})
	c.End(t, c.Prepare(t, topic, "shop", "KEY1"), wire.CommitTransaction, false)
	c.End(t, c.Prepare(t, topic, "shop", "KEY2"), wire.RollbackTransaction, false)
	c.Prepare(t, topic, "shop", "KEY3")
	c.Settle(t, topic, 0, 8)
	got := c.PullAll(t, wire.Pull{Group: group, Topic: topic})
	c.Commit(t, group, topic, 0, 3)
	c.SendBack(t, group, topic, got[0].CommitLogOffset, 0).Must(t)
	c.SendBack(t, group, topic, got[1].CommitLogOffset, -1).Must(t)
	suite.Eventually(t, limit, "the dead letter", func() bool { return c.MaxOffset(t, "%DLQ%"+group, 0) == 1 })
}

// scrape returns the metrics of a server.
func scrape(t *testing.T, addr string) map[string]*dto.MetricFamily {
	t.Helper()
	return parse(t, peer.Get(t, addr+"/metrics"))
}
