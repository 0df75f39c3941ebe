package node_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

func startPair(t *testing.T, set ...string) (master, slave *member) {
	master = startFirstMember(t, set...)
	master.send("first")
	slave = master.startFollower(1, set...)
	return master, slave
}

func (m *member) wantBody(code int32, parts ...string) {
	m.t.Helper()
	body := string(m.want(0, "root", code, "", "").Body)
	for _, part := range parts {
		assert.Contains(m.t, body, part, "code %d", code)
	}
}

// It is not parallel, because it reads the stacks of the whole process.
func TestAlone_RunsNoReplication(t *testing.T) {
	m := startMember(t, "brokerRole=ASYNC_MASTER", "brokerId=0")
	m.send("a")
	m.wantBody(remoting.GetBrokerHAStatus, `"master":true`, `"haConnectionInfo":[]`)
	m.want(remoting.SystemError, "", remoting.GetBrokerEpochCache, "", "")
	m.want(0, "", remoting.GetAllDelayOffset, "", "") // a tool, not a slave
	replication := regexp.MustCompile(`wheelmq/(ha|controller|broker/(replica|slavesync|seed|forward))[./]`)
	stacks := make([]byte, 4<<20)
	await.Until(t, "no goroutine of replication", func() bool {
		return !replication.Match(stacks[:runtime.Stack(stacks, true)])
	})
	_, scraped := ask(m.HTTPAddr(), "/metrics")
	_, checked := m.Health().Parts["replication"]
	for what, found := range map[string]bool{
		"an HA port": m.haPortIsOpen(), "metrics": strings.Contains(scraped, "wheelmq_replica"), "a health check": checked,
		"log lines": m.logged("replica")+m.logged("slave") > 0, "puts that wait": m.Control().Broker().Store().Waits(),
	} {
		assert.False(t, found, "a lone broker has %s", what)
	}
	m.stop()
	for _, name := range []string{"wheelmqRole.json", "epochFileCheckpoint", "brokerIdentity", "seed", "controller"} {
		assert.Error(t, rig.Err(os.Stat(filepath.Join(m.dir, name))), "a lone broker wrote %s", name)
	}
}

func TestMaster_OpensItsPortForARegisteredSlaveThatPolls(t *testing.T) {
	t.Parallel()
	master := startFirstMember(t)
	// The test plays RocketMQ's slave, which never asks for the port.
	names := startGuarded(t, node.Config{WithoutBroker: true})
	conn := dial(t, names.NameServerAddr())
	_, err := conn.Call(t.Context(), remoting.RegisterBroker, extOf(fmt.Sprintf("clusterName=DefaultCluster "+
		"brokerName=broker-a brokerId=1 compressed=false brokerAddr=%[1]s haServerAddr=%[1]s", freeport.Addr(t))), nil)
	require.NoError(t, err)
	master.want(0, "", remoting.UpdateBrokerConfig, "", "namesrvAddr="+names.NameServerAddr())
	await.Until(t, "the HA port", func() bool {
		master.want(0, "", remoting.GetTimerCheckPoint, "", "")
		return master.haPortIsOpen()
	})
}

func TestSlave_SaysWhyItCannotFollow(t *testing.T) {
	t.Parallel()
	master := startFirstMember(t, "haListenPort=-1")
	master.startSlave(1).awaitProblem("haListenPort=-1")
	master.startSlave(1, "brokerName=other").awaitProblem("cannot find a master")
	require.ErrorContains(t, rig.Err(master.Control().Demote(t.Context(), replica.Change{})), "no slave has the whole log")
	master.send("after a refused demotion")
}

func TestSlave_FindsItsMasterWithoutANameServer(t *testing.T) {
	t.Parallel()
	master := startFirstMember(t)
	master.send("a")
	master.startSlave(1, "namesrvAddr=", "haMasterAddress="+master.haAddr).awaitBodies("a")
}

func TestSlave_Answers(t *testing.T) {
	t.Parallel()
	master, slave := startPair(t)
	master.awaitRoute(master, slave)
	for code, want := range map[int32]int32{
		remoting.AckMessage: 14, remoting.UpdateAndCreateTopic: 1,
		remoting.DeleteSubscriptionGroup: 1, remoting.InvokeBrokerToResetOffset: 1, remoting.PullMessage: 2,
	} {
		assert.Contains(t, slave.want(want, "", code, "", "").Remark, master.BrokerAddr(), "code %d", code)
	}
	require.ErrorContains(t, slave.Control().CancelPending(t.Context(), "d1-1"), "is a slave")
	require.ErrorContains(t, rig.Err(slave.Control().StartJob(t.Context(), control.Change{}, "")), "is a slave")
	slave.want(remoting.InvalidParameter, "", remoting.PromoteBroker, "", "{")
	// mqadmin sends these to every broker of a cluster, and stops at the first refusal.
	for _, code := range []int32{
		remoting.CleanExpiredConsumeQueue, remoting.CleanUnusedTopic, remoting.DeleteExpiredCommitLog,
		remoting.GetBrokerConfig, remoting.GetBrokerRuntimeInfo,
	} {
		slave.want(0, "", code, "", "")
	}
	slave.awaitBodies("first")
	slave.want(0, "", remoting.NotifyMinBrokerIDChange, "minBrokerId=1", "")
	slave.wantBody(remoting.GetBrokerHAStatus, `"master":false`, master.haAddr)
	master.wantBody(remoting.GetBrokerHAStatus, `"inSyncSlaveNums":1`)
	info := master.want(0, "", remoting.ExchangeBrokerHAInfo, "", "")
	assert.Equal(t, fieldOf(info, "masterHaAddress"), master.haAddr)
	for _, m := range []*member{master, slave} {
		m.await("health", func(replica.Status) bool { return m.Health().State == health.Up })
		_, scraped := ask(m.HTTPAddr(), "/metrics")
		assert.True(t, regexp.MustCompile(`wheelmq_replica_lag_bytes{.*slave="1"} 0`).MatchString(scraped), "no lag in the metrics: %.300s", scraped)
	}
}

const pullAt = "consumerGroup=G topic=T queueId=0 maxMsgNums=1 sysFlag=4 commitOffset=0 suspendTimeoutMillis=0 " +
	"subscription=* subVersion=0 queueOffset="

func TestSlave_ServesReads(t *testing.T) {
	t.Parallel()
	master, slave := startPair(t, "slaveReadEnable=true")
	master.want(0, "", remoting.UpdateAndCreateSubscriptionGroup, "", `{"groupName":"G","brokerId":1}`)
	pull := func(m *member, offset int, code int32, next, suggested string) {
		t.Helper()
		reply := m.want(code, "", remoting.PullMessage, fmt.Sprint(pullAt, offset), "")
		assert.Equal(t, fieldOf(reply, "nextBeginOffset"), next)
		assert.Equal(t, fieldOf(reply, "suggestWhichBrokerId"), suggested)
	}
	pull(master, 0, remoting.Success, "1", "1")
	pull(slave, 0, remoting.Success, "1", "0")
	pull(slave, 7, remoting.PullNotFound, "7", "0")
	master.stop()
	const place = "consumerGroup=G topic=T queueId=0 "
	slave.want(0, "", remoting.UpdateConsumerOffset, place+"commitOffset=1", "")
	master.start()
	await.Until(t, "the offset at the master", func() bool { return fieldOf(master.ask(remoting.QueryConsumerOffset, place), "offset") == "1" })
}

func TestSyncMaster_WaitsForItsSlave(t *testing.T) {
	t.Parallel()
	master := startFirstMember(t, "brokerRole=SYNC_MASTER", "inSyncReplicas=2", "slaveTimeout=50")
	master.want(remoting.FlushSlaveTimeout, "", remoting.SendMessageV2, sendFields("T"), "a")
	master.awaitProblem("sends are timing out")
	master.awaitBodies("a")
	master.want(remoting.FlushSlaveTimeout, "", remoting.SendMessageV2, sendFields("T")+" i=TIMER_DELAY_MS\x011\x02", "due")
	master.awaitBodies("a", "due")
	master.want(remoting.FlushSlaveTimeout, "", remoting.UpdateBrokerConfig, "", "fileReservedTime=100")
	master.Crash()
	master.start()
	master.pull(1, remoting.Success, 2)
	slave := master.startFollower(1)
	master.stop()
	master.start("slaveTimeout=60000")
	master.send("b")
	assert.Equal(t, slave.status().MaxOffset, master.status().MaxOffset, "acknowledged with the slave at")
	slave.stop()
	master.want(0, "", remoting.UpdateBrokerConfig, "", "inSyncReplicas=1")
	master.send("c")
}

func TestSyncMaster_GivesUpOnItsSlaveWithoutWaitingForIt(t *testing.T) {
	t.Parallel()
	master := startFirstMember(t, "brokerRole=SYNC_MASTER", "inSyncReplicas=2", "slaveTimeout=50")
	await.Until(t, "sends no longer wait", func() bool {
		return master.callAt(master.BrokerAddr(), "", remoting.SendMessageV2, sendFields("T"), "x").Remark != ""
	})
	master.want(0, "", remoting.UpdateBrokerConfig, "", "inSyncReplicas=1")
	master.send("y")
}

func TestPromote_HandsOverWithoutLoss(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	c := a.startFollower(2)
	names := dial(t, a.NameServerAddr())
	for _, pair := range [][2]*member{{a, b}, {b, a}, {a, b}} {
		old, next := pair[0], pair[1]
		underTraffic(t, pair[:], func() *member {
			name := fmt.Sprint("Young", old.status().Epoch)
			require.NoError(t, old.Control().CreateTopic(t.Context(), name, 1))
			next.want(0, "", remoting.PromoteBroker, "", "")
			next.want(0, "", remoting.GetTopicConfig, "topic="+name, "")
			return next
		})
		old.awaitFollowing(next)
		c.awaitFollowing(next)
		a.awaitRoute(next, old, c)
	}
	// The name server's connections have outlived two brokers, and reach the third.
	require.Value(names.Call(t.Context(), remoting.GetBrokerRuntimeInfo, nil, nil))(t)
	a.stop()
	b.stop()
	a.start()
	b.start()
	a.wantBody(remoting.GetBrokerConfig, "brokerId=1\n", "brokerRole=SLAVE")
	b.wantBody(remoting.GetBrokerConfig, "brokerId=0\n", "brokerRole=ASYNC_MASTER")
	b.send("last")
	a.awaitBodies(b.bodies()...)
}

func TestPromote_AfterACleanStop(t *testing.T) {
	t.Parallel()
	a, b := startPair(t, "messageDelayLevel=1s")
	require.Value(a.Control().Produce(t.Context(), control.Produce{Topic: "T", DelayLevel: 1, Body: []byte("delayed")}))(t)
	a.stop()
	require.NoError(t, b.promote(false))
	b.awaitBodies("first", "delayed")
	a.start()
	require.NotEqual(t, a.status().Role, replica.Master, "the old master leads again")
	a.awaitBodies("first", "delayed")
}

// The first master is down during two promotions, and returns while the second master is down.
func TestPromote_LeavesAReturningMasterAnIDOfItsOwn(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	c := a.startFollower(2)
	a.send("second")
	b.awaitBodies("first", "second")
	c.awaitBodies("first", "second")
	a.stop()
	require.NoError(t, b.promote(false))
	c.awaitFollowing(b)
	require.NoError(t, c.promote(false))
	b.awaitFollowing(c)
	b.stop()
	a.start()
	a.awaitFollowing(c)
	b.start()
	require.NotEqual(t, a.status().BrokerID, b.status().BrokerID)
}

func TestPromote_NeedsForceAfterACrash(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	c := a.startSlave(2, "namesrvAddr="+a.NameServerAddr()+";"+b.NameServerAddr())
	b.stop()
	a.send("only on a and c")
	c.awaitFollowing(a)
	a.Crash()
	c.awaitProblem("not connected")
	b.start()
	await.Until(t, "advice", func() bool { return strings.Contains(b.promote(false).Error(), "is more up to date") })
	require.ErrorContains(t, c.promote(false), "--force")
	require.NoError(t, b.promote(true))
	b.send("only on b")
	a.start()
	a.awaitProblem("move its store aside")
	a.awaitBodies("first", "only on a and c")
}

func TestPromote_ByEditingTheConfiguration(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	b.stop()
	// A copy of the slave's store, started without settings, must not depose the master.
	dir := t.TempDir()
	require.NoError(t, os.RemoveAll(filepath.Join(b.dir, "reserve")))
	require.NoError(t, os.CopyFS(dir, os.DirFS(b.dir)))
	copied := startMember(t, "storePathRootDir="+dir)
	copied.awaitFollowing(a)
	a.stop()
	b.start("brokerId=0", "brokerRole=ASYNC_MASTER")
	b.send("second")
	a.start()
	a.awaitBodies("first", "second")
}

func TestDemote_OverHTTP(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	for _, url := range []string{a.HTTPAddr() + "/admin/demote", b.HTTPAddr() + "/admin/promote"} {
		reply := require.Value(http.Post("http://"+url, "application/json", nil))(t)
		reply.Body.Close()
		require.Equal(t, reply.StatusCode, http.StatusOK, "%s: %s", url, reply.Status)
	}
	a.awaitFollowing(b)
	a.want(0, "", remoting.PullMessage, pullAt+"0", "") // a consumer with the old route
	assert.Contains(t, a.page("/admin/replication"), `"slave"`, "status")
}

func TestSlave_KeepsItsLogWhenTheMasterReturnsEmpty(t *testing.T) {
	t.Parallel()
	master, slave := startPair(t)
	master.Crash()
	require.NoError(t, os.RemoveAll(master.dir))
	master.start()
	slave.awaitProblem("promote --force " + slave.BrokerAddr() + " makes this log authoritative; or stop this broker, move its store aside")
	slave.awaitBodies("first")
	require.NoError(t, slave.promote(true))
	master.awaitBodies("first")
}

func TestProxy_ReachesTheMaster(t *testing.T) {
	t.Parallel()
	a, b := startPair(t, slices.Concat(protection, []string{"authorizationEnabled=false"})...)
	want := []string{"first"}
	for _, next := range [][2]*member{{b, a}, {a, b}} {
		require.NoError(t, next[0].promote(false))
		next[1].awaitFollowing(next[0])
		for _, m := range next {
			want = append(want, "x")
			require.True(t, m.sendsByGRPC(), "the proxy of the %s refuses", m.status().Role)
		}
		next[1].awaitBodies(want...)
	}
}

func TestProxy_AloneFollowsTheMaster(t *testing.T) {
	t.Parallel()
	names := startGuarded(t, node.Config{WithoutBroker: true})
	registered := "namesrvAddr=" + names.NameServerAddr()
	a := startMember(t, registered)
	a.send("first")
	b, proxy := a.startSlave(1, registered), names.startProxy()
	b.awaitFollowing(a)
	await.Until(t, "a send to the first master", proxy.sendsByGRPC)
	a.stop()
	require.NoError(t, b.promote(false))
	// A route that expired by itself would outlast these attempts.
	for attempts := 0; !proxy.sendsByGRPC(); time.Sleep(50 * time.Millisecond) {
		attempts++
		require.AtMost(t, attempts, 200, "the proxy keeps the old route")
	}
	b.awaitBodies("first", "x", "x")
}

func (g guarded) sendByGRPC(user string) v2.Code {
	const request = `messages{` + onT + `body:"x" system_properties{message_id:"1" message_type:NORMAL}}`
	return g.rpc("SendMessage", request, append(signedBy(user), "x-mq-client-id", "c")).Code
}

func (g guarded) sendsByGRPC() bool { return g.sendByGRPC("root") == v2.Code_OK }

func TestSlave_NeedsCredentials(t *testing.T) {
	t.Parallel()
	master, slave := startPair(t, slices.Concat(protection, []string{"tls.enable=true"})...)
	master.addUser("tool", "Cluster:DefaultCluster=All")
	await.Until(t, "the user on the slave", func() bool {
		return slave.callAt(slave.BrokerAddr(), "tool", remoting.GetReplicaStatus, "", "").Code == 0
	})
	master.want(remoting.NoPermission, "tool", remoting.GetSeed, "", "{}")
	master.want(0, "root", remoting.GetSeed, "", "{}")
	slave.want(remoting.NoPermission, "", remoting.PromoteBroker, "", "")
	master.startSlave(2).awaitProblem("code 16")
	tool := master.startSlave(3, `innerClientAuthenticationCredentials={"accessKey":"tool","secretKey":"`+password+`"}`)
	tool.awaitProblem("super user")
	tool.awaitBodies()
}

func TestFormerMaster_ForwardsSendsAndTransactions(t *testing.T) {
	t.Parallel()
	former, master := startPair(t)
	require.NoError(t, master.promote(false))
	former.awaitFollowing(master)
	before := master.bodies()
	offset := master.status().MaxOffset
	former.want(0, "", remoting.SendMessageV2, sendFields("T")+" f=4 i=TRAN_MSG\x01true\x02PGROUP\x01P\x02", "committed")
	former.send("plain")
	former.want(0, "", remoting.EndTransaction,
		fmt.Sprint("producerGroup=P commitOrRollback=8 tranStateTableOffset=0 commitLogOffset=", offset), "")
	master.awaitBodies(append(before, "plain", "committed")...)
}
