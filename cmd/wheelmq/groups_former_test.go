package main

import (
	"net/http"
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

func TestGroups_ShowsAProcessThatJoinedAndLeft(t *testing.T) {
	l, a, b := newLabOfTwo(t)
	const heartbeat = `{"clientID":"laptop@77","consumerDataSet":[{"groupName":"billing","messageModel":"CLUSTERING"}]}`
	var conns []*client.Conn
	for _, s := range []*server{a, b} {
		conn := require.Value(client.Dialer{}.Dial(t.Context(), s.ready.Broker))(t)
		require.Value(conn.Call(t.Context(), remoting.HeartBeat, nil, []byte(heartbeat)))(t)
		conns = append(conns, conn)
	}
	for _, conn := range conns {
		require.NoError(t, conn.Close())
	}
	l.await("groups billing", "mode: offline")
	l.expect(0, "FORMER MEMBER ADDRESS JOINED LEFT laptop@77 127.0.0.1:", "groups billing")
	former := printed[admin.Group](l, "groups billing").FormerMembers
	require.Len(t, former, 1, "two brokers saw one stay")
	assert.AtMost(t, former[0].JoinedMs, former[0].LeftMs)
	l.visit(a, "GET /console/group?group=billing&tab=members", http.StatusOK, "Former members", "<td>laptop@77</td>")
}
