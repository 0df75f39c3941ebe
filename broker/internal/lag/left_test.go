package lag

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/rig"
	"github.com/wheelmq/wheelmq/message"
)

func TestLeft_CountsWhatItCannotReadOrConsumersCannotSee(t *testing.T) {
	r := rig.New(t)
	const shared = "%RETRY%G_T" // also the retry topic of the group G_T
	r.Topic(shared)
	clients := r.Clients()
	c := count{Left: &Left{
		Meter: Meter{Offsets: r.Offsets, Clients: clients, Configs: r.Topics, Store: r.Store},
		Store: r.Store, Topics: r.Topics, Groups: r.Groups, Clients: clients,
	}}
	foreign := r.Put(shared, "m", "ORIGIN_GROUP=G_T")
	r.Is(c.rest(pair{"G", shared}).Messages, 0)
	r.Damage(foreign, false)
	r.Is(c.rest(pair{"G", shared}).Messages, 1)

	for range wantedPerQueue + 1 {
		r.Put("T", "m", "")
	}
	r.Store.Put(&message.Record{Topic: "T", QueueID: 1, Body: []byte("beyond a shrink")}, nil)
	r.Says(c.rest(pair{"G", "T"}), "Messages:101 Hidden:0")
	r.Offsets.Commit([]byte("G"), []byte("T"), 1, 0)
	r.Says(c.rest(pair{"G", "T"}), "Messages:102 Hidden:1")
	r.Must(r.Store.Hide(map[string]int64{"T": r.Store.LogEnd()}))
	for _, outside := range []int64{0, 1000} {
		r.Offsets.Commit([]byte("G"), []byte("T"), 0, outside)
		r.Says(c.Meter.Queues("G", "T"), "Committed:101 Pulled:101 .*Messages:0")
	}
}
