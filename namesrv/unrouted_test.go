package namesrv

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestFindings_OfProducersWithoutARoute(t *testing.T) {
	for name, c := range map[string]struct {
		topic   string
		everyMs int64
		want    finding.Severity
	}{
		"sends to a read-only topic are a warning": {"closed", 1000, finding.Warning},
		"sends to a missing topic are a warning":   {"missing", 1000, finding.Warning},
		"periodic route updates are ignored":       {"closed", 20_000, ""},
		"a burst of lookups is ignored":            {"closed", 10, ""},
		"a writable topic is ignored":              {"open", 1000, ""},
		"the default topic is ignored":             {"TBW102", 1000, ""},
	} {
		t.Run(name, func(t *testing.T) {
			wire := clock.NewVirtual(1000)
			s := New(Options{WireClock: wire, Log: testlog.Quiet(), Differences: require.Value(difference.NewSet(""))(t)})
			s.RegisterLocal(Registration{
				BrokerIdentity: remoting.BrokerIdentity{BrokerName: "a", BrokerAddr: "127.0.0.1:1", ClusterName: "C"},
				Topics: remoting.TopicConfigWrapper{TopicConfigTable: map[string]remoting.TopicConfig{
					"closed": {TopicName: "closed", WriteQueueNums: 1, Perm: 4}, "open": {TopicName: "open", WriteQueueNums: 1, Perm: 6},
				}},
			})
			for range 20 {
				wire.Set(wire.NowMillis() + c.everyMs)
				_ = s.route(&remoting.Exchange{Conn: new(notifiedConn)}, &remoting.GetRouteInfoRequest{Topic: c.topic}) // fails for a missing topic
			}
			var got finding.Severity
			for _, f := range s.Findings() {
				got = f.Severity
				assert.False(t, strings.Contains(f.Evidence+f.Cure+f.Topic, "missing"), "a client's text is outside the quote")
			}
			assert.Equal(t, got, c.want)
			wire.Set(wire.NowMillis() + lookupGapMs)
			assert.Len(t, s.Findings(), 0, "after the client has stopped")
		})
	}
}

func TestFindings_OfClientsInACrashLoop(t *testing.T) {
	const goClient = remoting.LanguageGo
	for name, c := range map[string]struct {
		starts, want    int
		lifeMs, pauseMs int64
		language        remoting.Language
	}{
		"quick restarts":      {3, 1, 100, 20_000, goClient},
		"slow restarts":       {3, 1, 100, 300_000, goClient},
		"an older command":    {3, 0, 100, 20_000, remoting.LanguageJava},
		"two attempts":        {2, 0, 100, 20_000, goClient},
		"a burst":             {9, 0, 100, 100, goClient},
		"consumers that wait": {3, 0, 60_000, 100, goClient},
	} {
		t.Run(name, func(t *testing.T) {
			wire, conn := clock.NewVirtual(1000), new(notifiedConn)
			s := New(Options{WireClock: wire, Log: testlog.Quiet(), Differences: require.Value(difference.NewSet(""))(t)})
			s.RegisterLocal(localBroker(1))
			request := remoting.Command{Language: c.language}
			for range c.starts {
				wire.Set(wire.NowMillis() + c.pauseMs)
				_ = s.route(&remoting.Exchange{Conn: conn, Req: request}, &remoting.GetRouteInfoRequest{Topic: "missing"}) // fails
				wire.Set(wire.NowMillis() + c.lifeMs)
				s.ConnClosed(conn)
			}
			assert.Len(t, s.Findings(), c.want)
			for _, restricted := range []bool{false, true} {
				s.opts.Restricted = func(*remoting.Exchange) bool { return restricted }
				var ex remoting.Exchange
				require.NoError(t, s.findings(&ex))
				assert.Equal(t, strings.Contains(string(ex.Reply.Body), `"quote":"missing"`), c.want > 0 && !restricted)
			}
			s.table.AddQueues("missing", []remoting.QueueData{{BrokerName: "local"}})
			assert.Len(t, s.Findings(), 0, "after the topic was created")
		})
	}
}
