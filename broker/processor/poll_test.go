package processor_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestHeldPoll_IsRejectedAfterAChange(t *testing.T) {
	t.Parallel()
	type broker struct {
		*popLab
		writeOnly bool
	}
	changes := map[string]struct {
		apply func(*broker)
		want  int32
	}{
		"group disabled":    {func(b *broker) { b.groups["g"] = group("g"); b.groups["g"].ConsumeEnable = false }, remoting.NoPermission},
		"group deleted":     {func(b *broker) { delete(b.groups, "g") }, remoting.SubscriptionGroupNotExist},
		"topic write-only":  {func(b *broker) { b.topics["T"] = plain("T", 2); b.topics["T"].Perm = topic.PermWrite }, remoting.NoPermission},
		"topic deleted":     {func(b *broker) { delete(b.topics, "T") }, remoting.TopicNotExist},
		"queue removed":     {func(b *broker) { b.topics["T"] = plain("T", 1) }, remoting.InvalidParameter},
		"broker write-only": {func(b *broker) { b.writeOnly = true }, remoting.NoPermission},
	}
	for name, change := range changes {
		for _, code := range []int32{remoting.PullMessage, remoting.PopMessage, remoting.Notification} {
			t.Run(name+"/"+remoting.RequestCodeName(code), func(t *testing.T) {
				b, c := new(broker), &conn{id: 1}
				readable := func() bool { return !b.writeOnly }
				b.popLab = newPopLab(t, func(o *processor.PopOptions) { o.Readable = readable })
				b.serve(func(o *processor.PullOptions) { o.Readable = readable })
				if code == remoting.PullMessage {
					require.True(t, b.pull(c, 0, ext{"queueId": "1", "sysFlag": "6", "suspendTimeoutMillis": "20000"}) == nil)
				} else {
					require.True(t, b.request(c, code, ext{"queueId": "1", "pollTime": "20000"}) == nil)
				}
				change.apply(b)
				b.put("T", 1, "", "m")
				reply := answered(t, c)
				assert.Equal(t, reply.Code, change.want)
				assert.Len(t, bodiesOf(t, reply), 0)
			})
		}
	}
}

func TestHeldPull_IsRejectedAfterItsSubscriptionIsForbidden(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]struct {
		apply         func(groups)
		forbiddenType string
	}{
		"topic":        {func(g groups) { g["g"] = group("forbidden") }, "5"},
		"broadcasting": {func(g groups) { g["g"] = group("g"); g["g"].ConsumeBroadcastEnable = false }, "4"},
	} {
		t.Run(name, func(t *testing.T) {
			l, c := newLab(t), &conn{id: 1}
			l.join("BROADCASTING", "T", "*", 1)
			require.True(t, l.pull(c, 0, ext{"sysFlag": "2", "suspendTimeoutMillis": "20000"}) == nil)
			change.apply(l.groups)
			l.put("T", 0, "", "m")
			reply := answered(t, c)
			assert.Equal(t, reply.Code, remoting.NoPermission)
			assert.Equal(t, field(reply, "forbiddenType"), change.forbiddenType)
		})
	}
}

func TestHeldPop_ReadsAnAddedQueue(t *testing.T) {
	l, c := parallelPopLab(t), &conn{id: 1}
	require.True(t, l.request(c, remoting.PopMessage, ext{"pollTime": "20000"}) == nil)
	l.topics["T"] = plain("T", 4)
	l.put("T", 3, "", "m")
	assert.EqualSlices(t, bodiesOf(t, answered(t, c)), []string{"m"})
}

func TestHeldPull_ReadsARecreatedQueue(t *testing.T) {
	l, c := parallelLab(t), &conn{id: 1}
	l.put("T", 0, "a", "old")
	require.Equal(t, l.pull(c, 1, held(15, "a")), nil)
	require.NoError(t, l.store.DeleteTopic("T"))
	l.put("T", 0, "a", "first")
	l.put("T", 0, "a", "second")
	wantPulled(t, answered(t, c), remoting.Success, "FOUND", 2, 0, 2, "second")
}
