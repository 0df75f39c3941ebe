package node_test

import (
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

func (m *member) routeAnswer() *remoting.Command {
	return m.callAt(m.NameServerAddr(), "", remoting.GetRouteInfoByTopic, "topic=T", "")
}

func TestCutOff_ServerLetsItsClientsGo(t *testing.T) {
	t.Parallel()
	cable := newCable(t, startController(t, freeport.Addr(t)).ControllerAddr())
	m := join(t, cable.addr, "allAckInSyncStateSet=false", shortLease, "grpcPort=-1")
	m.awaitWritable()
	m.send("first")
	ctx, cancel := await.Context()
	defer cancel()
	routes, err := client.Dial(ctx, m.NameServerAddr())
	require.NoError(t, err)
	defer routes.Close()
	_, err = routes.Call(ctx, remoting.GetRouteInfoByTopic, extOf("topic=T"), nil)
	require.NoError(t, err)
	grpcConn, err := net.Dial("tcp", m.GRPCAddr())
	require.NoError(t, err)
	defer grpcConn.Close()
	_, err = grpcConn.Write([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00"))
	require.NoError(t, err)

	cable.silent.Store(true)
	m.want(remoting.PullNotFound, "", remoting.PullMessage, "consumerGroup=G topic=T queueId=0 queueOffset=1 maxMsgNums=1 "+
		"sysFlag=6 commitOffset=0 suspendTimeoutMillis=3600000 subVersion=0 subscription=*", "")
	await.Until(t, "the name server to disconnect", func() bool { return routes.Err() != nil })
	await.Until(t, "the proxy to disconnect", func() bool { return m.logged("disconnecting its gRPC clients") > 0 })
	for buf := make([]byte, 1024); err == nil; {
		_, err = grpcConn.Read(buf)
	}
	if got := m.routeAnswer(); got.Code != remoting.SystemError || !strings.Contains(got.Remark, "ask another name server") {
		t.Errorf("the route is answered with %d %q", got.Code, got.Remark)
	}
	if status, body := ask(m.HTTPAddr(), "/ready"); status != http.StatusServiceUnavailable || !strings.Contains(body, "reaches neither") {
		t.Errorf("/ready: %d %s", status, body)
	}

	cable.silent.Store(false)
	await.Until(t, "the route", func() bool { return m.routeAnswer().Code == remoting.Success })
	await.Until(t, "health", func() bool { return m.Health().Parts["network"].State == health.Up })
}

func TestCutOff_GroupWithoutControllersKeepsItsClients(t *testing.T) {
	controller, master, slave := startElectedPair(t)
	require.NoError(t, controller.Close(t.Context()))
	for _, m := range []*member{master, slave} {
		m.awaitProblem("there is no failover")
		assert.False(t, m.Control().Broker().Member().Isolated(), "the %s counts as isolated", m.status().Role)
	}
	master.Crash()
	await.Until(t, "the slave to be cut off", func() bool { return slave.Health().Parts["network"].State == health.Down })
}

func TestReady_InSync_WaitsForASlave(t *testing.T) {
	t.Parallel()
	master := startMember(t)
	slave := master.startSlave(1)
	slave.awaitFollowing(master)
	status := func(m *member, path string) int { code, _ := ask(m.HTTPAddr(), path); return code }
	await.Until(t, "a ready slave", func() bool { return status(slave, "/ready?inSync=true") == http.StatusOK })
	await.Until(t, "a ready master", func() bool { return status(master, "/ready?inSync=true") == http.StatusOK })
	master.Crash()
	await.Until(t, "a slave that is behind", func() bool { return status(slave, "/ready?inSync=true") == http.StatusServiceUnavailable })
	for path, want := range map[string]int{"/ready": http.StatusOK, "/ready?inSync=maybe": http.StatusBadRequest} {
		assert.Equal(t, status(slave, path), want, path)
	}
}

func TestLinger_MasterHandsOverBeforeItsStop(t *testing.T) {
	_, master, slave := startElectedPair(t, "stopLingerSeconds=1")
	master.stop()
	slave.awaitWritable()
	assert.Equal(t, master.logged("forwarding to the new master before the stop"), 1, "the master did not go on as a slave")
}
