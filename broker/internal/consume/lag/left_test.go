package lag

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/internal/consume/expiry"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lite"
	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

func newCount(r *rig.Rig) *count {
	clients, state := r.Clients(), logstate.New(r.Store, tasks.New(r.Clock))
	expiring := rig.Made(expiry.New(expiry.Options{Store: r.Store, State: state, Topics: r.Topics, Clock: r.Clock, WireClock: r.Clock}))
	return &count{nextRuns: make(map[place]run), Left: &Left{
		Meter: Meter{Offsets: r.Offsets, Clients: clients, Configs: r.Topics, Store: r.Store, Expiry: expiring},
		Store: r.Store, Topics: r.Topics, Groups: r.Groups, Clients: clients, Expiry: expiring,
	}}
}

func TestLeft_CountsWhatItCannotReadOrConsumersCannotSee(t *testing.T) {
	r := rig.New(t)
	const shared = "%RETRY%G_T" // also the retry topic of the group G_T
	r.Topic(shared)
	c := newCount(r)
	foreign := r.Put(shared, "m", "ORIGIN_GROUP=G_T")
	r.Is(c.rest(pair{"G", shared}).Messages, 0)
	r.Damage(foreign, false)
	r.Is(c.rest(pair{"G", shared}).Messages, 1)
	r.Put(shared, "m", "ORIGIN_GROUP=G")
	r.Is(c.rest(pair{"G", shared}).Messages, 2)

	for range wantedPerQueue + 1 {
		r.Put("T", "m", "")
	}
	r.Store.Put(&message.Record{Topic: "T", QueueID: 1, Body: []byte("beyond a shrink")}, nil)
	r.Says(c.rest(pair{"G", "T"}), "Messages:101 Hidden:0")
	r.Offsets.RecordStart([]byte("late"), []byte("T"), 0, 100)
	r.Is(c.rest(pair{"late", "T"}).Messages, 1)
	r.Offsets.Commit([]byte("G"), []byte("T"), 1, 0)
	r.Says(c.rest(pair{"G", "T"}), "Messages:102 Hidden:1")
	r.Must(r.Store.Hide(map[string]int64{"T": r.Store.LogEnd()}))
	for _, outside := range []int64{0, 1000} {
		r.Offsets.Commit([]byte("G"), []byte("T"), 0, outside)
		r.Says(c.Meter.Queues("G", "T"), "Committed:101 Pulled:101 .*Messages:0")
	}
}

func TestLeft_ForgetsAnUnwantedRunAfterAResetOrANewSetting(t *testing.T) {
	r := rig.New(t)
	c := newCount(r)
	left := func(committed int64) int64 {
		r.Offsets.Commit([]byte("G"), []byte("T"), 0, committed)
		c.runs = c.nextRuns
		return c.rest(pair{"G", "T"}).Messages
	}
	r.Topic("T", "+message.ttl=1s")
	r.Put("T", "alive", "")
	for range longRun {
		r.Put("T", "expired", "WMQ_TTL_FROM=1")
	}
	r.Is(left(1), 0)
	assert.AtLeast(t, left(0), 1)
	r.Group("G", "+expired.to.dlq=true")
	r.Is(left(1), longRun)
	r.Offsets.Pulled([]byte("G"), []byte("T"), 0, 3) // has made two dead letters
	r.Is(left(1), longRun-2)
	r.Group("G", "-expired.to.dlq")
	r.Topic("T", "-message.ttl")
	r.Is(left(1), longRun)
	c.Clients.Heartbeat(rig.Exchange(remoting.Command{}).Conn, &client.Beat{ClientID: "c", Consumers: []client.Consumer{{Group: "G"}}})
	r.Is(c.Meter.Topics("G", []string{"T", "deleted"}), "[T]") // its member assigns queues by hand
}

func TestLeft_CountsTheDeadLettersThatALiteGroupOwes(t *testing.T) {
	r := rig.New(t)
	c := newCount(r)
	c.Meter.Lite = rig.Made(lite.New(lite.Options{
		Store: r.Store, Offsets: r.Offsets, Topics: r.Topics, Groups: r.Groups, Expiry: c.Expiry, Clock: r.Clock, WireClock: r.Clock,
	}))
	r.Topic("P", "+message.type=LITE", "+message.ttl=1s")
	r.Put("P", "m", "INNER_MULTI_DISPATCH=%LMQ%$P$a")
	r.Group("L", "+lite.bind.topic=P")
	r.Is(len(rig.Made(c.Meter.Lite.Unbegun())), 1)
	r.Advance(1000)
	r.Is(len(rig.Made(c.Meter.Lite.Unbegun())), 0)
	for want, keeps := range []string{"false", "true"} {
		r.Group("L", "+lite.sub.wildcard=true", "+expired.to.dlq="+keeps)
		r.Is(c.rest(pair{"L", "P"}).Messages, want)
	}
	r.Says(c.Meter.Queues("L", "P"), "Committed:0 Pulled:0 Oldest:0 Expired:1")
}

func TestLeft_FollowsTheLastFilterAndCountsEachPoppedMessageOnce(t *testing.T) {
	for _, order := range []bool{false, true} {
		r := rig.New(t)
		c, pops := newCount(r), r.Pops()
		c.Meter.Pops = pops
		r.Put("T", "popped", "K=a")
		for range longRun {
			r.Put("T", "m", "K=b")
		}
		w, _, err := pops.Acquire(pop.Key{Group: "G", Topic: "T"}, func() int64 { return 0 })
		r.Must(err)
		rig.Made(w.Handed(&pop.Pop{Offsets: []int64{0}, Next: 1, PopTime: r.Clock.NowMillis(), InvisibleMs: 1, Order: order}, func(error) {}))
		r.Says(c.Meter.Queues("G", "T"), "Messages:1025 InFlight:1 Lite")
		r.Offsets.SetFilter([]byte("G"), []byte("T"), 0, rig.Made(filter.Compile("SQL92", "K = 'a'")))
		assert.AtMost(t, c.rest(pair{"G", "T"}).Messages, 2)
		c.runs = c.nextRuns
		r.Offsets.SetFilter([]byte("G"), []byte("T"), 0, filter.All)
		r.Is(c.rest(pair{"G", "T"}).Messages, longRun+1)
	}
}
