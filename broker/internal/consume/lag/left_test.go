package lag

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/internal/consume/expiry"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lite"
	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/internal/testing/rig/poprig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

func newCount(r *rig.Rig) *count {
	clients, state := r.Clients(), logstate.New(r.Store, tasks.New(r.Clock))
	expiring := require.Value(expiry.New(expiry.Options{Store: r.Store, State: state, Topics: r.Topics, Clock: r.Clock, WireClock: r.Clock}))(r)
	return &count{nextRuns: make(map[place]run), Left: &Left{
		Meter: Meter{Offsets: r.Offsets, Clients: clients, Configs: r.Topics, Store: r.Store, Expiry: expiring},
		Store: r.Store, Topics: r.Topics, Groups: r.Groups, Clients: clients, Expiry: expiring,
	}}
}

// firstQueue returns the lag of a group in the first queue of a topic.
func (c *count) firstQueue(t *testing.T, group, topicName string) Queue {
	t.Helper()
	queues := c.Meter.Queues(group, topicName)
	require.AtLeast(t, len(queues), 1, "queues")
	return queues[0]
}

func TestLeft_CountsWhatItCannotReadOrConsumersCannotSee(t *testing.T) {
	r := rig.New(t)
	const shared = "%RETRY%G_T" // also the retry topic of the group G_T
	r.Topic(shared)
	c := newCount(r)
	foreign := r.Put(shared, "m", "ORIGIN_GROUP=G_T")
	r.Step("another group's retry does not count", func(t *testing.T) {
		require.Equal(t, c.rest(pair{"G", shared}).Messages, 0)
	})
	r.Step("a corrupt record counts", func(t *testing.T) {
		r.Damage(foreign, false)
		require.Equal(t, c.rest(pair{"G", shared}).Messages, 1)
	})
	r.Step("the group's own retry counts", func(t *testing.T) {
		r.Put(shared, "m", "ORIGIN_GROUP=G")
		require.Equal(t, c.rest(pair{"G", shared}).Messages, 2)
	})

	for range wantedPerQueue + 1 {
		r.Put("T", "m", "")
	}
	r.Store.Put(&message.Record{Topic: "T", QueueID: 1, Body: []byte("beyond a shrink")}, nil)
	r.Step("a removed queue that the group never read does not count", func(t *testing.T) {
		rest := c.rest(pair{"G", "T"})
		require.Equal(t, rest.Messages, 101)
		require.Equal(t, rest.Hidden, 0)
	})
	r.Step("a new group counts from its start offset", func(t *testing.T) {
		r.Offsets.RecordStart([]byte("late"), []byte("T"), 0, 100)
		require.Equal(t, c.rest(pair{"late", "T"}).Messages, 1)
	})
	r.Step("a removed queue with an offset counts as hidden", func(t *testing.T) {
		r.Offsets.Commit([]byte("G"), []byte("T"), 1, 0)
		rest := c.rest(pair{"G", "T"})
		require.Equal(t, rest.Messages, 102)
		require.Equal(t, rest.Hidden, 1)
	})
	r.Step("an offset outside the queue is clamped to it", func(t *testing.T) {
		require.NoError(t, r.Store.Hide(map[string]int64{"T": r.Store.LogEnd()}))
		for _, outside := range []int64{0, 1000} {
			r.Offsets.Commit([]byte("G"), []byte("T"), 0, outside)
			q := c.firstQueue(t, "G", "T")
			require.Equal(t, q.Committed, 101, "after a commit of %d", outside)
			require.Equal(t, q.Pulled, 101, "after a commit of %d", outside)
			require.Equal(t, q.Messages, 0, "after a commit of %d", outside)
		}
	})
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
	r.Step("expired messages do not count", func(t *testing.T) {
		require.Equal(t, left(1), 0)
	})
	r.Step("a reset before the run counts again", func(t *testing.T) {
		assert.AtLeast(t, left(0), 1)
	})
	r.Step("expired messages count if they become dead letters", func(t *testing.T) {
		r.Group("G", "+expired.to.dlq=true")
		require.Equal(t, left(1), longRun)
	})
	r.Step("dead letters that are made no longer count", func(t *testing.T) {
		r.Offsets.Pulled([]byte("G"), []byte("T"), 0, 3) // has made two dead letters
		require.Equal(t, left(1), longRun-2)
	})
	r.Step("without the TTL all messages count", func(t *testing.T) {
		r.Group("G", "-expired.to.dlq")
		r.Topic("T", "-message.ttl")
		require.Equal(t, left(1), longRun)
	})
	r.Step("a group without subscriptions lists the existing topics of its offsets", func(t *testing.T) {
		c.Clients.Heartbeat(rig.Exchange(remoting.Command{}).Conn, &client.Beat{ClientID: "c", Consumers: []client.Consumer{{Group: "G"}}})
		require.EqualSlices(t, c.Meter.Topics("G", []string{"T", "deleted"}), []string{"T"}) // its member assigns queues by hand
	})
}

func TestLeft_CountsTheDeadLettersThatALiteGroupOwes(t *testing.T) {
	r := rig.New(t)
	c := newCount(r)
	c.Meter.Lite = require.Value(lite.New(lite.Options{
		Store: r.Store, Offsets: r.Offsets, Topics: r.Topics, Groups: r.Groups, Expiry: c.Expiry, Clock: r.Clock, WireClock: r.Clock,
	}))(t)
	r.Topic("P", "+message.type=LITE", "+message.ttl=1s")
	r.Put("P", "m", "INNER_MULTI_DISPATCH=%LMQ%$P$a")
	r.Group("L", "+lite.bind.topic=P")
	r.Step("an unread lite topic counts until its messages expire", func(t *testing.T) {
		require.Len(t, require.Value(c.Meter.Lite.Unbegun())(t), 1)
		r.Advance(1000)
		require.Len(t, require.Value(c.Meter.Lite.Unbegun())(t), 0)
	})
	r.Step("an expired message counts only if it becomes a dead letter", func(t *testing.T) {
		for want, keeps := range []string{"false", "true"} {
			r.Group("L", "+lite.sub.wildcard=true", "+expired.to.dlq="+keeps)
			require.Equal(t, c.rest(pair{"L", "P"}).Messages, int64(want), "expired.to.dlq=%s", keeps)
		}
	})
	r.Step("the lag reports the message as expired", func(t *testing.T) {
		q := c.firstQueue(t, "L", "P")
		require.Equal(t, q.Committed, 0)
		require.Equal(t, q.Pulled, 0)
		require.Equal(t, q.Oldest, 0)
		require.Equal(t, q.Expired, 1)
	})
}

func TestLeft_FollowsTheLastFilterAndCountsEachPoppedMessageOnce(t *testing.T) {
	for _, order := range []bool{false, true} {
		t.Run(fmt.Sprint("ordered=", order), func(t *testing.T) {
			r := rig.New(t)
			c, pops := newCount(r), poprig.New(r)
			c.Meter.Pops = pops
			r.Put("T", "popped", "K=a")
			for range longRun {
				r.Put("T", "m", "K=b")
			}
			w, _, err := pops.Acquire(pop.Key{Group: "G", Topic: "T"}, func() int64 { return 0 })
			require.NoError(t, err)
			require.Value(w.Handed(&pop.Pop{Offsets: []int64{0}, Next: 1, PopTime: r.Clock.NowMillis(), InvisibleMs: 1, Order: order}, func(error) {}))(t)
			r.Step("a message in flight counts once", func(t *testing.T) {
				q := c.firstQueue(t, "G", "T")
				require.Equal(t, q.Messages, longRun+1)
				require.Equal(t, q.InFlight, 1)
			})
			r.Step("messages that the filter excludes do not count", func(t *testing.T) {
				r.Offsets.SetFilter([]byte("G"), []byte("T"), 0, require.Value(filter.Compile("SQL92", "K = 'a'"))(t))
				assert.AtMost(t, c.rest(pair{"G", "T"}).Messages, 2)
			})
			r.Step("they count again under a wider filter", func(t *testing.T) {
				c.runs = c.nextRuns
				r.Offsets.SetFilter([]byte("G"), []byte("T"), 0, filter.All)
				require.Equal(t, c.rest(pair{"G", "T"}).Messages, longRun+1)
			})
		})
	}
}
