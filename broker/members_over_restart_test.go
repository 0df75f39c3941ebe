package broker_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// After a restart, the member list is complete before the first heartbeats.
func TestMembersOverARestart(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.open(startMs)
	for range 2 {
		l.passively("G", "T")
	}
	before := l.members("G")
	require.Len(t, before, 2, "members")
	l.broker.StopHolding()
	l.close()
	l.openUntilTheEnd()
	assert.EqualSlices(t, l.members("G"), before, "members")
}

// members asks for a group's client IDs.
func (l *lab) members(group string) []string {
	l.t.Helper()
	var ext remoting.ExtWriter
	req := remoting.GetConsumerListByGroupRequest{ConsumerGroup: group}
	remoting.EncodeHeader(&ext, &req)
	var body remoting.ConsumerListBody
	require.NoError(l.t, fastjson.Unmarshal(l.call(remoting.GetConsumerListByGroup, &ext, nil).Body, &body))
	return body.ConsumerIDList
}

// After a restart, members can pull before their first heartbeat.
func TestPullAfterARestart(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.open(startMs)
	l.send("T", 0, "a", 0)
	l.passively("G", "T").leave()
	l.close()
	l.openUntilTheEnd()
	for _, version := range []int64{1, 0} { // as Java clients name it, and as the Go client does
		o := &orderly{m: &sharing{lab: l, t: t}, conn: &wireConn{id: 1<<40 + l.conns.Add(1)}}
		var ext remoting.ExtWriter
		req := remoting.PullMessageRequest{
			ConsumerGroup: []byte("G"), Topic: []byte("T"), MaxMsgNums: 32, SubVersion: version, ExpressionType: []byte("TAG"),
		}
		req.Encode(&ext)
		if reply := o.do(remoting.PullMessage, &ext, nil); reply.Code != remoting.Success || count(reply.Body) != 1 {
			t.Errorf("version %d: code %d: %s, %d messages", version, reply.Code, reply.Remark, count(reply.Body))
		}
	}
}
