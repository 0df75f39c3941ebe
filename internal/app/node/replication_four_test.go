package node_test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// These tests cover the files of a RocketMQ 4 pair. test/ha runs such a pair with the real servers.

func (m *member) reportsOneCopy() bool {
	return slices.ContainsFunc(m.Control().Broker().Findings(), func(f finding.Finding) bool { return f.Kind == finding.OneCopy })
}

func (m *member) awaitSlaves(n int) {
	m.t.Helper()
	m.await(fmt.Sprint(n, " slaves"), func(s replica.Status) bool { return len(s.Slaves) == n })
}

func TestSyncMaster_OfRocketMQ4(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, store.CheckpointFile), make([]byte, 4096), 0o600))
	master := startMember(t, "brokerRole=SYNC_MASTER", "storePathRootDir="+dir)
	assert.False(t, master.reportsOneCopy())
	master.want(remoting.SlaveNotAvailable, "", remoting.SendMessageV2, sendFields("T"), "alone")
	master.awaitProblem("SLAVE_NOT_AVAILABLE")
	master.want(0, "", remoting.ConsumerSendMsgBack, "group=G delayLevel=-1 maxReconsumeTimes=16 offset="+
		fmt.Sprint(require.Value(master.Control().Messages("T"))(t)[0].CommitLogOffset), "")
	master.want(0, "", remoting.UpdateAndCreateTopic, "topic=U defaultTopic=TBW102 readQueueNums=1 writeQueueNums=1 perm=6 topicFilterType=SINGLE_TAG", "")

	slave := master.startFollower(1)
	master.awaitSlaves(1)
	master.send("replicated")
	assert.Equal(t, slave.status().MaxOffset, master.status().MaxOffset, "acknowledged with the slave at")

	slave.stop()
	master.Crash()
	master.start()
	master.want(remoting.SlaveNotAvailable, "", remoting.SendMessageV2, sendFields("T")+" i=TIMER_DELAY_MS\x011\x02", "due")
	master.awaitBodies("alone", "replicated", "due")

	slave.start()
	slave.awaitFollowing(master)
	require.NoError(t, slave.promote(false))
	master.stop()
	slave.stop()
	slave.start()
	slave.want(remoting.SlaveNotAvailable, "", remoting.SendMessageV2, sendFields("T"), "a promotion keeps the rule")
}

func TestSyncMaster_ThatWaitsForNobodyIsAFinding(t *testing.T) {
	t.Parallel()
	master := startMember(t, "brokerRole=SYNC_MASTER")
	master.send("one copy")
	assert.True(t, master.reportsOneCopy())
	master.want(0, "", remoting.UpdateBrokerConfig, "", "syncReplication=ANY_SLAVE")
	assert.False(t, master.reportsOneCopy())
	master.awaitProblem("SLAVE_NOT_AVAILABLE")
	await.Until(t, "the open port", master.haPortIsOpen)
	master.awaitCode(remoting.SlaveNotAvailable)
	master.want(0, "", remoting.UpdateBrokerConfig, "", "syncReplication=IN_SYNC_REPLICAS")
	master.awaitCode(remoting.Success)
}

func (m *member) awaitCode(code int32) {
	m.t.Helper()
	await.Until(m.t, fmt.Sprint("a send with code ", code), func() bool {
		return m.callAt(m.BrokerAddr(), "", remoting.SendMessageV2, sendFields("T"), "x").Code == code
	})
}

func plainACL(t *testing.T, whitelist string) []string {
	file := fixture.File(t, "acl.yml",
		"{globalWhiteRemoteAddresses: ["+whitelist+"], accounts: [{accessKey: operator, admin: true, secretKey: "+password+"}]}")
	return []string{"aclEnable=true", "rocketmq.acl.plain.file=" + file}
}

func TestWhitelistedSlave_ReplicatesAndAdmitsNobodyElse(t *testing.T) {
	t.Parallel()
	master := startMember(t, plainACL(t, "127.0.0.1")...)
	master.send("first")
	guarded, open := master.startFollower(1, plainACL(t, "127.0.0.1")...), master.startFollower(2)
	guarded.want(0, "", remoting.SendMessageV2, sendFields("T"), "from the whitelist")
	open.want(remoting.SystemError, "", remoting.SendMessageV2, sendFields("T"), "from anywhere")
	open.want(remoting.SystemError, "stranger", remoting.SendMessageV2, sendFields("T"), "from anybody")
	response := require.Value(http.Post("http://"+open.HTTPAddr()+"/api/v1/topics/T/messages", "text/plain", strings.NewReader("over HTTP")))(t)
	require.NoError(t, response.Body.Close())
	assert.NotEqual(t, response.StatusCode, http.StatusCreated)
	open.want(0, "operator", remoting.SendMessageV2, sendFields("T"), "signed")
	guarded.awaitBodies("first", "from the whitelist", "signed")
}

func TestSlave_ThatIsNotWhitelistedSaysSo(t *testing.T) {
	t.Parallel()
	acl := plainACL(t, "192.0.2.1")
	master := startMember(t, acl...)
	slave := master.startSlave(1, append(acl, "namesrvAddr=", "haMasterAddress="+master.haAddr)...)
	slave.awaitProblem("globalWhiteRemoteAddresses")
	await.Until(t, "the warning", func() bool {
		return slices.ContainsFunc(slave.lines.AllEntries(), func(e *logrus.Entry) bool {
			return e.Message == "this slave cannot replicate: it finds no master"
		})
	})
}

// Nothing listens at the brokers' brokerIP1, like at a public address that only clients reach.
func TestPair_ReplicatesThroughBrokerIP2(t *testing.T) {
	t.Parallel()
	for name, byFile := range map[string]bool{"brokerIP2": false, "haMasterAddress": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			master := startMember(t, "brokerIP1=127.0.0.9", "brokerIP2="+map[bool]string{false: "127.0.0.1", true: "127.0.0.9"}[byFile])
			master.send("first")
			set := []string{"brokerIP1=127.0.0.10", "brokerIP2=127.0.0.1"}
			if byFile {
				set = append(set, "haMasterAddress="+master.haAddr)
			}
			slave := master.startFollower(1, set...)
			slave.want(0, "", remoting.SendMessageV2, sendFields("T"), "forwarded")
			require.NoError(t, slave.promote(false))
			slave.send("last")
			master.awaitBodies("first", "forwarded", "last")
		})
	}
}

func TestSyncMaster_ChangesOfPendingMessagesNeedTheSlave(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{"syncReplication=ANY_SLAVE", "inSyncReplicas=2"} {
		master := startMember(t, "brokerRole=SYNC_MASTER", setting, "slaveTimeout=50")
		for _, delay := range []string{"DELAY=18", "TIMER_DELAY_SEC=3600", "TIMER_DELAY_SEC=3600;WMQ_TIMER_KEY=k"} {
			master.callAt(master.BrokerAddr(), "", remoting.SendMessageV2, withProperties("T", delay), "x")
		}
		c := master.Control()
		assert.ErrorContains(t, c.EndNamed(t.Context(), "T", "k"), "a failover may undo it", setting)
		master.callAt(master.BrokerAddr(), "", remoting.SendMessageV2, withProperties("T", "UNIQ_KEY=AB"), "x")
		_, err := c.Broker().Jobs().SendAgain(require.Value(c.Messages("T"))(t)[0].OffsetMsgID, "", "")
		assert.ErrorContains(t, err, "a failover may undo it", setting)
		pending := require.Value(c.Pending(t.Context()))(t)
		assert.Len(t, pending, 2, setting)
		for _, p := range pending {
			assert.ErrorContains(t, c.CancelPending(t.Context(), p.ID), "a failover may undo it", setting)
		}
	}
}

// The standby's haMasterAddress names the first master, on a host of its own and with the same port as its successor.
func TestStandby_FollowsARestartedSuccessor(t *testing.T) {
	t.Parallel()
	freeport.SkipUnlessLocal(t, "127.0.0.2")
	first := startMember(t)
	_, port, _ := net.SplitHostPort(first.BrokerAddr())
	second := first.startFollower(1, "bindAddress=127.0.0.2", "brokerIP1=127.0.0.2", "listenPort="+port)
	standby := first.startFollower(2, "asyncLearner=true", "haMasterAddress="+first.haAddr)
	require.NoError(t, second.promote(false))
	standby.awaitFollowing(second)
	second.Crash()
	standby.awaitProblem("master")
	second.start()
	second.send("after")
	standby.awaitBodies("after")
}

func TestExamineStore_APromotedSlaveIsNotWarnedOfOneCopy(t *testing.T) {
	t.Parallel()
	warns := func(role string) bool {
		c := node.Config{Config: config.Default()}
		c.BrokerRole, c.StorePathRootDir = "SYNC_MASTER", t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(c.StorePathRootDir, "wheelmqRole.json"), []byte(role), 0o600))
		c.ExamineStore()
		return strings.Contains(strings.Join(c.Warnings(), "\n"), "one copy")
	}
	assert.True(t, warns(`{"brokerId": 1, "configuredId": 1}`))
	assert.False(t, warns(`{"brokerId": 1, "configuredId": 1, "anySlave": true}`))
}
