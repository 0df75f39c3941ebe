package namesrv

import (
	"net/netip"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/model/clientversion"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

// notifiedConn counts the rebalance notifications that it receives.
type notifiedConn struct {
	remoting.Conn
	notifications int
}

func (*notifiedConn) ID() uint64   { return 1 }
func (*notifiedConn) Closed() bool { return false }

func (*notifiedConn) LocalAddr() netip.AddrPort  { return netip.MustParseAddrPort("127.0.0.1:9876") }
func (*notifiedConn) RemoteAddr() netip.AddrPort { return netip.MustParseAddrPort("127.0.0.1:2") }

func (c *notifiedConn) Send(frame []byte) error {
	var request remoting.Command
	err := remoting.Decode(frame, &request)
	if request.Code == remoting.NotifyConsumerIDsChanged && request.IsOneway() {
		c.notifications++
	}
	return err
}

func TestWaitingConsumers(t *testing.T) {
	for name, c := range map[string]struct {
		language        remoting.Language
		field, alsoAsks string
		profile         string
		want            int
	}{
		"a push consumer is notified": {alsoAsks: "%RETRY%G", want: 1},
		"a pull consumer is notified": {field: "ReqT", want: 1},
		"a producer is not":           {alsoAsks: "TBW102"},
		"the Go client is not":        {language: remoting.LanguageGo, alsoAsks: "%RETRY%G"},
		"nobody is under the profile": {profile: "5.5.0", alsoAsks: "%RETRY%G"},
	} {
		t.Run(name, func(t *testing.T) {
			wire, conn := clock.NewVirtual(1000), new(notifiedConn)
			s := New(Options{WireClock: wire, Log: testlog.Quiet(), Differences: require.Value(difference.NewSet(c.profile))(t)})
			ex := &remoting.Exchange{Conn: conn, Req: remoting.Command{Language: c.language}}
			ex.Req.Ext.Set(c.field, "0")
			settled := func() int {
				for next := s.notifyWaiting(); next != clock.Never; next = s.notifyWaiting() {
					wire.Set(next)
				}
				return conn.notifications
			}
			s.noteLookup(ex, "T", false)
			s.noteLookup(ex, c.alsoAsks, true)
			assert.Equal(t, settled(), 0, "while the topic is missing")

			s.RegisterLocal(Registration{
				BrokerIdentity: remoting.BrokerIdentity{BrokerName: "a", BrokerAddr: "127.0.0.1:1", ClusterName: "C"},
				Topics: remoting.TopicConfigWrapper{TopicConfigTable: map[string]remoting.TopicConfig{
					"T": {TopicName: "T", ReadQueueNums: 1, Perm: 6}, "U": {TopicName: "U"},
				}},
			})
			assert.Equal(t, settled(), c.want, "when it appears")
			for range 2 {
				s.noteLookup(ex, "T", true)
				assert.Equal(t, settled(), 2*c.want, "after fetching the route")
			}
			s.waiting.forget(conn)
			assert.Equal(t, len(s.waiting.clients)+s.waiting.topics, 0, "entries after the connection has closed")
		})
	}
}

func TestWaitingConsumers_GetNoRouteThatLeavesOutABrokerGroup(t *testing.T) {
	const java494 = 401
	for name, autoCreates := range map[string]bool{"both groups have TBW102": true, "one group lacks TBW102": false} {
		t.Run(name, func(t *testing.T) {
			f := startParallel(t, "", func(*Server) {})
			for i, name := range []string{"broker-a", "broker-b"} {
				broker := localBroker(uint16(10911 + 10*i))
				broker.BrokerName, broker.Topics = name, testBroker{version: 1, topics: []string{"T", "U"}}.wrapper()
				if name == "broker-b" && !autoCreates {
					delete(broker.Topics.TopicConfigTable, "TBW102")
				}
				f.ns.RegisterLocal(broker)
			}
			lookUp := func(topic string) error {
				ex := &remoting.Exchange{Conn: new(notifiedConn), Req: remoting.Command{Version: java494}}
				return f.ns.route(ex, &remoting.GetRouteInfoRequest{Topic: topic})
			}
			assert.True(t, lookUp("missing") != nil, "a missing topic has a route")
			assert.Equal(t, lookUp("%RETRY%G") == nil, autoCreates, "the retry topic has a route")
		})
	}
}

func TestWaitingConsumers_LearnTheBrokersFromTheirRetryTopic(t *testing.T) {
	const java498 = 409
	for name, c := range map[string]struct {
		version                 int32
		lacks, subscribes, asks string
		want                    bool
	}{
		"Java 4 without its topic":  {java498, "", "missing", "%RETRY%G", true},
		"Java 4 with its topic":     {java498, "", "T", "%RETRY%G", false},
		"a system group":            {java498, "", "missing", "%RETRY%CID_RMQ_SYS_TRANS", false},
		"Java 5":                    {clientversion.Java5, "", "missing", "%RETRY%G", false},
		"brokers that lack TBW102":  {java498, "TBW102", "missing", "%RETRY%G", false},
		"a user topic has no route": {java498, "", "missing", "missing", false},
	} {
		t.Run(name, func(t *testing.T) {
			f := startParallel(t, "", func(*Server) {})
			broker := localBroker(10911)
			broker.Topics = testBroker{version: 1, topics: []string{"T", "U"}}.wrapper()
			delete(broker.Topics.TopicConfigTable, c.lacks)
			f.ns.RegisterLocal(broker)
			lookUp := func(topic string) string {
				ex := &remoting.Exchange{Conn: new(notifiedConn), Req: remoting.Command{Version: c.version}}
				if err := f.ns.route(ex, &remoting.GetRouteInfoRequest{Topic: topic}); err != nil {
					return err.Error()
				}
				return string(ex.Reply.Body)
			}
			lookUp(c.subscribes)
			want := "No topic route"
			if c.want {
				want = `"perm":6,"readQueueNums":1,`
			}
			assert.Contains(t, lookUp(c.asks), want)
		})
	}
}
