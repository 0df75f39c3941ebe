package namesrv

import (
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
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
