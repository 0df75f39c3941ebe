package processor_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func (l *lab) reset(change ext) *remoting.Command {
	l.t.Helper()
	fields := ext{"topic": "T", "group": "g", "timestamp": "-1", "isForce": "true", "queueId": "-1", "offset": "-1"}.with(change)
	return request(l.t, l.routes, &conn{}, remoting.InvokeBrokerToResetOffset, fields, "")
}

func (l *lab) wantOffset(group, topicName, queueID, want string) {
	l.t.Helper()
	assert.Equal(l.t, field(l.query(group, topicName, queueID, "setZeroIfNotFound", "false"), "offset"), want)
}

func TestResetOffset(t *testing.T) {
	l := parallelLab(t)
	l.put("T", 0, "", "x")
	l.put("T", 0, "", "y")
	const key = `{"offsetTable":{{"brokerName":"broker-a","queueId":0,"topic":"T"}:`
	const second = `,{"brokerName":"broker-a","queueId":1,"topic":"T"}:0}}`
	for _, tc := range []struct{ timestamp, want string }{{"-1", "2"}, {"0", "0"}, {"1900000000000", "2"}, {"1700000000000", "0"}} {
		reply := succeeded(t, l.reset(ext{"timestamp": tc.timestamp}))
		assert.Equal(t, string(reply.Body), key+tc.want+second, "timestamp %s", tc.timestamp)
		l.wantOffset("g", "T", "0", tc.want)
	}
	reply := l.reset(ext{"queueId": "0", "offset": "1"})
	assert.Equal(t, string(reply.Body), key+"1}}", "one queue")
	l.wantOffset("g", "T", "0", "1")
	wantReply(t, l.reset(ext{"queueId": "0", "offset": "3"}), remoting.Success, "")
	wantReply(t, l.reset(ext{"queueId": "0", "offset": "4"}), remoting.SystemError, "Target offset 4 not in consume queue range [0-2]")
	wantReply(t, l.reset(ext{"topic": "U"}), remoting.TopicNotExist, "Topic U does not exist")
	wantReply(t, l.reset(ext{"group": "h"}), remoting.SubscriptionGroupNotExist, "Group h does not exist")
}

// A stale commit may arrive at any time until the client pulls from the new offset.
func TestResetIsKeptUntilItIsFollowed(t *testing.T) {
	const ignored = "Offset has been previously reset"
	l := parallelLab(t)
	l.putMany(5, "", "x")
	l.commit("g", "T", "5")
	l.reset(ext{"timestamp": "0"})
	member := l.join(client.Clustering, "T", "*", 1)
	member.take()
	wantReply(t, l.commit("g", "T", "5"), remoting.Success, ignored)
	l.wantOffset("g", "T", "0", "0")
	wantPulled(t, l.pull(member, 5, ext{"sysFlag": "5", "commitOffset": "5"}), remoting.PullOffsetMoved, "OFFSET_RESET", 0, 0, 5)
	l.wantOffset("g", "T", "0", "0")
	wantReply(t, l.commit("g", "T", "5"), remoting.Success, ignored)
	wantReply(t, l.commit("g", "T", "0"), remoting.Success, ignored)
	if sent := member.take(); len(sent) != 1 || sent[0].Code != remoting.NotifyConsumerIDsChanged {
		t.Errorf("who has taken the offset over is told %+v, want that it divides the queues again", sent)
	}
	l.commit("g", "T", "0")
	assert.Len(t, member.take(), 0, "it is told again")
	l.wantOffset("g", "T", "0", "0")
	wantReply(t, l.pull(member, 0, ext{"sysFlag": "5", "commitOffset": "0"}), remoting.Success, "FOUND")
	wantReply(t, l.commit("g", "T", "4"), remoting.Success, "")
	l.wantOffset("g", "T", "0", "4")
	wantReply(t, l.pull(member, 5, nil), remoting.PullNotFound, "OFFSET_OVERFLOW_ONE")
}

func TestResetWakesHeldPulls(t *testing.T) {
	l := parallelLab(t)
	l.put("T", 0, "", "x")
	member := l.join(client.Clustering, "T", "*", 1)
	other := &conn{id: 77}
	l.groups["h"] = group("h")
	for c, name := range map[*conn]string{member: "g", other: "h"} {
		require.Equal(t, l.pull(c, 1, ext{"sysFlag": "6", "suspendTimeoutMillis": "15000", "consumerGroup": name}), nil)
	}
	member.take()
	l.reset(ext{"timestamp": "0"})
	wantPulled(t, answered(t, member), remoting.PullOffsetMoved, "OFFSET_RESET", 0, 0, 1)
	assert.Len(t, other.take(), 0, "another group is woken")
}

func TestPushedReset(t *testing.T) {
	l := parallelLab(t)
	l.pushedResets = true
	l.serve()
	l.topics["T"] = plain("T", 1)
	l.putMany(3, "", "x")
	wantReply(t, l.reset(nil), remoting.SystemError, "THe consumer group <g> not exist")
	l.commit("g", "T", "2")
	wantReply(t, l.reset(ext{"timestamp": "7"}), remoting.ConsumerNotOnline,
		"Consumer not online, so can not reset offset, Group: g Topic: T Timestamp: 7")
	member := l.join(client.Clustering, "T", "*", 1)
	member.take()
	for _, tc := range []struct{ timestamp, force, want string }{{"0", "false", "0"}, {"-1", "false", "2"}, {"-1", "true", "3"}} {
		want := `{"offsetTable":{{"brokerName":"broker-a","queueId":0,"topic":"T"}:` + tc.want + `}}`
		assert.Equal(t, string(l.reset(ext{"timestamp": tc.timestamp, "isForce": tc.force}).Body), want, tc)
		sent := member.take()
		if len(sent) != 1 || sent[0].Code != remoting.ResetConsumerClientOffset || !sent[0].IsOneway() || string(sent[0].Body) != want ||
			field(&sent[0], "topic") != "T" || field(&sent[0], "group") != "g" {
			t.Errorf("%+v: the client is sent %+v", tc, sent)
		}
	}
	l.wantOffset("g", "T", "0", "2")

	l.offsets.Apply(offset.Move{Group: "g", Topic: "T", Offsets: map[int32]int64{0: 3}, Skips: true})
	wantReply(t, l.reset(ext{"timestamp": "0"}), remoting.Success, "")
	l.commit("g", "T", "0")
	l.wantOffset("g", "T", "0", "0")
}

func TestCloneOffsets(t *testing.T) {
	l := parallelLab(t)
	l.topics["U"] = plain("U", 1)
	l.offsets.Commit([]byte("g"), []byte("T"), 1, 4)
	l.offsets.Commit([]byte("g"), []byte("U"), 0, 5)
	l.offsets.Commit([]byte("g"), []byte("gone"), 0, 6)
	l.offsets.Commit([]byte("h"), []byte("T"), 0, 9)
	l.join(client.Clustering, "T", "*", 1)
	l.admin(remoting.CloneGroupOffset, ext{"srcGroup": "g", "destGroup": "h", "topic": "T"})
	l.wantOffset("h", "T", "1", "4")
	l.wantOffset("h", "T", "0", "<absent>")
	l.admin(remoting.CloneGroupOffset, ext{"srcGroup": "g", "destGroup": "h", "topic": "U"})
	l.wantOffset("h", "U", "0", "<absent>")
	l.admin(remoting.CloneGroupOffset, ext{"srcGroup": "g", "destGroup": "i", "offline": "true"})
	l.wantOffset("i", "T", "1", "4")
	l.wantOffset("i", "U", "0", "5")
	l.wantOffset("i", "gone", "0", "<absent>")
	l.admin(remoting.CloneGroupOffset, ext{"srcGroup": "nobody", "destGroup": "i", "topic": "T"})
	l.wantOffset("i", "T", "1", "4")
	assert.Contains(t, string(l.admin(remoting.QueryTopicConsumeByWho, ext{"topic": "T"}).Body), `"i"`, "groups of T")
}
