package start

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

func putThree(r *rig.Rig) *store.ConsumeQueue {
	for range 3 {
		r.Put("T", "x", "KEYS=k")
	}
	return r.Queue("T")
}

func TestRules_StartARecordedGroupAtItsRecord(t *testing.T) {
	r := rig.New(t)
	q, group := putThree(r), []byte("G")
	rules := Rules{Offsets: r.Offsets, Differences: r.Differences}
	assert.Equal(t, rules.Offset(group, q, AlwaysLatest), 2, "without a record")

	r.Offsets.RecordStart(group, []byte("T"), 0, 0)
	assert.Equal(t, rules.Offset(group, q, AlwaysLatest), 0, "with a record")
	q.SetMin(1)
	assert.Equal(t, rules.Offset(group, q, AlwaysLatest), 1, "after the first message has expired")
}

func TestRules_StartANewGroupInAnOldQueueByItsDefault(t *testing.T) {
	r := rig.New(t)
	q := putThree(r)
	q.SetMin(1)
	rules := Rules{Offsets: r.Offsets, Differences: r.Differences}
	for byDefault, want := range map[Default]int64{ByClient: offset.None, Earliest: 1, Latest: 2, AlwaysLatest: 2} {
		assert.Equal(t, rules.Offset([]byte("G"), q, byDefault), want, "default %d", byDefault)
	}
}

// A broadcasting consumer asks only for the end of a queue, so it would miss what was sent before it found the queue.
func TestBroadcasts_StartARunningConsumerAtTheBeginningOfANewQueue(t *testing.T) {
	for name, c := range map[string]struct {
		subscribesAfterMs, asksAfterMs int64 // counted from the first message
		want                           int64
	}{
		"running":                   {-1, 1, 0},
		"started later":             {1, 2, 3},
		"running, but an old queue": {-1, discoveryMs + 1, 3},
	} {
		t.Run(name, func(t *testing.T) {
			r := rig.New(t)
			b := &Broadcasts{Clients: r.Clients(), WireClock: r.Clock, Differences: r.Differences}
			conn := rig.Exchange(remoting.Command{}).Conn
			subscribe := func() {
				b.Clients.Heartbeat(conn, &client.Beat{ClientID: "c", Consumers: []client.Consumer{{
					Group: "G", ConsumeType: client.ConsumePassively, MessageModel: client.Broadcasting,
					Subscriptions: []*client.Subscription{{Topic: "T", Expression: "*"}},
				}}})
			}
			if c.subscribesAfterMs < 0 {
				subscribe()
				r.Advance(-c.subscribesAfterMs)
			}
			q := putThree(r)
			b.FirstArrived(store.Arrival{Topic: "T"})
			if c.subscribesAfterMs > 0 {
				r.Advance(c.subscribesAfterMs)
				subscribe()
			}
			r.Advance(c.asksAfterMs)
			assert.Equal(t, b.End(conn.ID(), q), c.want)
		})
	}
}
