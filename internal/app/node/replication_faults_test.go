package node_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

func TestElected_MasterYieldsToACopyThatTookItsId(t *testing.T) {
	t.Parallel()
	controller := startController(t, freeport.Addr(t)).ControllerAddr()
	cable := newCable(t, controller)
	original := joinAsMaster(t, cable.addr, shortLease)
	original.send("first")
	cable.silent.Store(true)
	twin := joinAsFirst(t, controller)
	twin.awaitWritable()
	cable.silent.Store(false)
	original.awaitProblem("has this broker's id 1")
	original.await("a slave", func(s replica.Status) bool { return s.Role == replica.Slave })
	twin.send("accepted")
}

func TestElected_ReplacedDiskIsNoThirdBroker(t *testing.T) {
	t.Parallel()
	_, master, slave := startElectedPair(t)
	slave.stop()
	slave.start("storePathRootDir=" + t.TempDir())
	slave.awaitFollowing(master)
	slave.stop()
	master.await("one copy", func(s replica.Status) bool { return s.Copies == 1 })
	master.send("second")
}

func TestElected_SlaveReportsATakenHAPort(t *testing.T) {
	t.Parallel()
	_, _, slave := startElectedPair(t)
	slave.stop()
	other := require.Value(net.Listen("tcp", slave.haAddr))(t)
	slave.start()
	slave.awaitProblem("could not become the master")
	require.NoError(t, other.Close())
	slave.await("health", func(s replica.Status) bool { return len(s.Problems) == 0 })
}

// The offsets of a former master may rely on retries that the cut removes.
func TestElected_CutBrokerCopiesTheTablesBeforeItCounts(t *testing.T) {
	t.Parallel()
	controller := startController(t, freeport.Addr(t)).ControllerAddr()
	cable := newCable(t, controller)
	former := joinAsMaster(t, cable.addr, "allAckInSyncStateSet=false")
	former.send("first")
	next := former.addFollower(controller)
	cable.silent.Store(true)
	next.callAt(controller, "", remoting.ControllerElectMaster,
		"clusterName=DefaultCluster brokerName=broker-a brokerId=2 designateElect=true", "")
	next.awaitWritable()
	former.send("cut")
	cable.silent.Store(false)
	former.awaitFollowing(next)
	assert.AtLeast(t, next.logged("learner:true"), 1, "the former master has counted from its first connection on")
}

func TestElected_ASlowSlaveCountsOnlyWithTheOffsets(t *testing.T) {
	const place = "consumerGroup=G topic=T queueId=0"
	t.Parallel()
	_, master, slave := startElectedPair(t)
	slave.stop()
	master.send("second")
	master.await("one copy", func(s replica.Status) bool { return s.Copies == 1 })
	master.want(0, "", remoting.UpdateAndCreateSubscriptionGroup, "", `{"groupName":"G"}`)
	master.want(0, "", remoting.UpdateConsumerOffset, place+" commitOffset=2", "")
	require.Value(master.Control().AddFault(fault.Rule{Code: remoting.GetReplicaState, Delay: 3 * time.Second}))(t)
	slave.start()
	master.await("two copies", func(s replica.Status) bool { return s.Copies == 2 })
	assert.Equal(t, fieldOf(slave.ask(remoting.QueryConsumerOffset, place), "offset"), "2")
}

func TestSyncMaster_RecallWithoutItsSlaveFails(t *testing.T) {
	t.Parallel()
	master := startFirstMember(t, "brokerRole=SYNC_MASTER", "inSyncReplicas=2", "slaveTimeout=50")
	_, err := master.Control().Produce(t.Context(), control.Produce{Topic: "T", Body: []byte("x")})
	assert.ErrorIs(t, err, control.ErrRefused, "a send over HTTP")
	handle := message.AppendRecallHandle(nil, "T", "broker-a", time.Now().Add(time.Hour).UnixMilli(), []byte("K"))
	master.want(remoting.FlushSlaveTimeout, "", remoting.RecallMessage, "topic=T recallHandle="+string(handle), "")
}

const sendBackFirst = "group=G offset=0 delayLevel=-1 maxReconsumeTimes=16"

func TestSlave_ForwardsASendBack(t *testing.T) {
	t.Parallel()
	master, slave := startPair(t)
	slave.want(0, "", remoting.ConsumerSendMsgBack, sendBackFirst, "")
	assert.Equal(t, master.Control().Stored("%DLQ%G"), 1, "dead letters")
}

func TestSendBack_GoClientGetsNoRefusal(t *testing.T) {
	t.Parallel()
	master, slave := startPair(t)
	unanswered := func(m *member) {
		t.Helper()
		conn := dial(t, m.BrokerAddr())
		conn.Represent(remoting.LanguageGo, func(*remoting.Command) {})
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond) // longer than a slave holds it
		defer cancel()
		assert.Error(t, rig.Err(conn.Exchange(ctx, remoting.ConsumerSendMsgBack, extOf(sendBackFirst), nil)), "any answer passes for a success")
		m.want(remoting.ServiceNotAvailable, "", remoting.ConsumerSendMsgBack, sendBackFirst, "")
	}
	master.store().Seal(errors.New("handing over"))
	unanswered(master)
	master.Crash()
	unanswered(slave)
}

// Brokers that began behind a RocketMQ master share a log, but not the store's epoch.
func TestSlave_WithItsOwnEpochTakesOverTheMessageClock(t *testing.T) {
	t.Parallel()
	master, slave := startPair(t)
	slave.stop()
	require.NoError(t, os.Remove(filepath.Join(slave.dir, store.MetaFile)))
	slave.setClockAhead()
	slave.start()
	slave.awaitFollowing(master)
	slave.wantClockSetBack()
}

func TestControl_ReadsWhileTheBrokerReopens(t *testing.T) {
	t.Parallel()
	master, slave := startPair(t)
	for i := range 50 {
		master.sendFar(fmt.Sprint(i))
	}
	ctx, stop := context.WithCancel(t.Context())
	var readers sync.WaitGroup
	defer readers.Wait()
	defer stop()
	for _, c := range []*control.Control{master.Control(), slave.Control()} {
		// A read may fail, but it must neither hang nor touch a file that is no longer mapped.
		for _, read := range []func(){
			func() { _, _ = c.Pending(context.Background()) },
			func() { _, _ = c.Messages("T") },
			func() { _, _ = c.Preview(context.Background(), control.Change{Action: "cancel", All: true}) },
			func() { _, _ = c.CountPending(context.Background(), control.PendingFilter{}, time.Hour) },
		} {
			readers.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
					read()
				}
			})
		}
	}
	for range 3 {
		require.NoError(t, slave.promote(false))
		master, slave = slave, master
		slave.awaitFollowing(master)
	}
}

func TestCutOff_ServerLetsItsClientsGo(t *testing.T) {
	t.Parallel()
	cable := newCable(t, startController(t, freeport.Addr(t)).ControllerAddr())
	m := joinAsMaster(t, cable.addr, "allAckInSyncStateSet=false", shortLease, "grpcPort=-1")
	m.send("first")
	ctx := await.Deadline(t)
	routes := dial(t, m.NameServerAddr())
	require.Value(routes.Call(ctx, remoting.GetRouteInfoByTopic, extOf("topic=T"), nil))(t)
	grpcConn := require.Value(net.Dial("tcp", m.GRPCAddr()))(t)
	defer grpcConn.Close()
	require.Value(grpcConn.Write([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00")))(t)

	cable.silent.Store(true)
	m.want(remoting.PullNotFound, "", remoting.PullMessage, "consumerGroup=G topic=T queueId=0 queueOffset=1 maxMsgNums=1 "+
		"sysFlag=6 commitOffset=0 suspendTimeoutMillis=3600000 subVersion=0 subscription=*", "")
	await.Until(t, "the name server to disconnect", func() bool { return routes.Err() != nil })
	await.Until(t, "the proxy to disconnect", func() bool { return m.logged("disconnecting its gRPC clients") > 0 })
	_, _ = io.Copy(io.Discard, grpcConn) // until the connection ends
	refusal := m.route("T")
	assert.Equal(t, refusal.Code, remoting.SystemError)
	assert.Contains(t, refusal.Remark, "ask another name server")
	status, body := ask(m.HTTPAddr(), "/ready")
	assert.True(t, status == http.StatusServiceUnavailable && strings.Contains(body, "can reach neither"), "/ready: %d %s", status, body)

	cable.silent.Store(false)
	await.Until(t, "the route", func() bool { return m.route("T").Code == remoting.Success })
	await.Until(t, "health", func() bool { return m.Health().Parts["network"].State == health.Up })
}

func TestCutOff_GroupWithoutControllersKeepsItsClients(t *testing.T) {
	t.Parallel()
	controller, master, slave := startElectedPair(t)
	require.NoError(t, controller.Close(t.Context()))
	for _, m := range []*member{master, slave} {
		m.awaitProblem("failover is unavailable")
		assert.False(t, m.Control().Broker().Member().Isolated(), "the %s counts as isolated", m.status().Role)
	}
	master.Crash()
	await.Until(t, "the slave to be cut off", func() bool { return slave.Health().Parts["network"].State == health.Down })
}

func TestReady_InSync_WaitsForASlave(t *testing.T) {
	t.Parallel()
	master := startFirstMember(t)
	slave := master.startFollower(1)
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
	t.Parallel()
	_, master, slave := startElectedPair(t, "stopLingerSeconds=1")
	master.stop()
	slave.awaitWritable()
	assert.Equal(t, master.logged("forwarding to the new master before shutdown"), 1, "the master did not go on as a slave")
}

func TestLinger_MasterRepeatsAFailedHandOver(t *testing.T) {
	t.Parallel()
	controller := startController(t, freeport.Addr(t)).ControllerAddr()
	master := joinAsMaster(t, controller, "stopLingerSeconds=600")
	cable := newCable(t, controller)
	cable.silent.Store(true)
	slave := join(t, cable.addr)

	ctx, endLinger := context.WithCancel(t.Context())
	var stopping sync.WaitGroup
	defer stopping.Wait()
	defer endLinger()
	stopping.Go(func() { _ = master.Close(ctx) }) // may report the cancelled context
	await.Until(t, "a failed hand-over", func() bool { return master.logged("cannot hand over") > 0 })
	cable.silent.Store(false)
	await.Until(t, "the linger", func() bool { return master.logged("forwarding to the new master before shutdown") > 0 })
	slave.awaitWritable()
}

func TestLinger_OneConnectionSendsThroughAHandOver(t *testing.T) {
	t.Parallel()
	controller := startController(t, freeport.Addr(t)).ControllerAddr()
	master := join(t, controller, "stopLingerSeconds=1")
	defer master.Crash()
	master.awaitWritable()
	slave := join(t, controller, "minInSyncReplicas=2") // it must wait for the former master
	slave.awaitFollowing(master)
	conn := dial(t, master.BrokerAddr())
	send := func() bool {
		reply := require.Value(conn.Exchange(await.Deadline(t), remoting.SendMessageV2, extOf(sendFields("T")), []byte("x")))(t)
		assert.False(t, strings.Contains(reply.Remark, "reopening"), reply.Remark)
		return reply.Code == remoting.Success
	}
	await.Until(t, "the hand-over", func() bool {
		return master.callAt(master.BrokerAddr(), "", remoting.DemoteBroker, "", "").Code == remoting.Success
	})
	await.Until(t, "a forwarded send", send)
	master.awaitFollowing(slave)
	await.Until(t, "a send after the store has reopened", send)
}
