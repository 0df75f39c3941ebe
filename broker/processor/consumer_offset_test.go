package processor_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

func (l *lab) query(groupName, topicName, queueID string, more ...string) *remoting.Command {
	l.t.Helper()
	fields := ext{"consumerGroup": groupName, "topic": topicName, "queueId": queueID}
	if len(more) == 2 {
		fields[more[0]] = more[1]
	}
	return request(l.t, l.routes, &conn{}, remoting.QueryConsumerOffset, fields, "")
}

func (l *lab) commit(groupName, topicName, offset string) *remoting.Command {
	l.t.Helper()
	return request(l.t, l.routes, &conn{}, remoting.UpdateConsumerOffset,
		ext{"consumerGroup": groupName, "topic": topicName, "queueId": "0", "commitOffset": offset}, "")
}

func TestQueryWithoutAnOffset(t *testing.T) {
	l := parallelLab(t)
	l.put("T", 0, "", "history")
	const boot = "Not found, V3_0_6_SNAPSHOT maybe this group consumer boot first"
	reply := succeeded(t, l.query("new", "T", "0"))
	assert.Equal(t, field(reply, "offset"), "0", "a new group begins at")
	wantReply(t, l.query("new", "T", "0", "setZeroIfNotFound", "false"), remoting.QueryNotFound,
		"Not found, do not set to zero, maybe this group boot first")
	wantReply(t, l.query("new", "unknown", "0"), remoting.QueryNotFound, boot)
	wantReply(t, l.query("new", "T", "9"), remoting.QueryNotFound, boot)
	wantReply(t, l.query("new", "T", "1"), remoting.Success, "")
}

func TestQueryAfterPullsWithoutACommit(t *testing.T) {
	t.Parallel()
	for model, want := range map[string]string{client.Clustering: "1", client.Broadcasting: "0"} {
		l := newLab(t)
		l.putMany(3, "", "x")
		c := l.join(model, "T", "*", 1)
		for _, at := range []int64{2, 1, 3, 99} {
			l.pull(c, at, nil)
		}
		assert.Equal(t, field(l.query("g", "T", "0"), "offset"), want, "%s: the group resumes at", model)
	}
}

func TestQueryOfAQueueWhoseBeginningIsCold(t *testing.T) {
	l := parallelLab(t)
	l.putMany(50, "", "x")
	routes := (&processor.ConsumerOffset{Topics: l.topics, Groups: l.groups, Offsets: l.offsets, Store: l.store, HotBytes: 1000}).Routes()
	reply := request(t, routes, &conn{}, remoting.QueryConsumerOffset, ext{"consumerGroup": "g", "topic": "T", "queueId": "0"}, "")
	wantReply(t, reply, remoting.QueryNotFound, "")
}
