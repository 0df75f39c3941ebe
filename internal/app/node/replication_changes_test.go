package node_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func startSyncPair(t *testing.T, set ...string) (master, slave *member) {
	set = append(slices.Clone(set), "inSyncReplicas=2")
	master = startMember(t, append(slices.Clone(set), "brokerRole=SYNC_MASTER")...)
	slave = master.startFollower(1, set...)
	return master, slave
}

func TestChanges_UsersSurviveACrash(t *testing.T) {
	t.Parallel()
	master, slave := startSyncPair(t, protection...)
	master.addUser("gone")
	// mqadmin sends each command to every broker, in any order.
	const body = `{"password":"` + password + `"}`
	for name, order := range map[string][]*member{"first": {master, slave}, "second": {slave, master}} {
		for _, m := range order {
			m.want(0, "root", remoting.AuthCreateUser, "username="+name, body)
		}
		slave.want(remoting.NoPermission, "root", remoting.AuthCreateUser, "username="+name, `{"password":"other"}`)
	}
	slave.want(remoting.NoPermission, "first", remoting.AuthDeleteUser, "username=second", "")
	slave.want(0, "root", remoting.AuthDeleteUser, "username=gone", "")
	master.addUser("last", "Topic:T=Pub")
	master.Crash()
	require.NoError(t, slave.promote(true))
	slave.want(0, "root", remoting.UpdateBrokerConfig, "", "inSyncReplicas=1")
	slave.want(0, "last", remoting.SendMessageV2, sendFields("T"), "m")
	list := string(slave.want(0, "root", remoting.AuthListUser, "", "").Body)
	assert.False(t, strings.Contains(list, "gone"), "the deleted user is back")
	log := require.Value(os.ReadFile(filepath.Join(slave.dir, "commitlog", "00000000000000000000")))(t)
	assert.True(t, bytes.Contains(log, []byte(`"name":"last"`)), "the log lacks the user, or shows its password")
	assert.False(t, bytes.Contains(log, []byte(password)), "the log lacks the user, or shows its password")
}

func TestChanges_SettingsReachTheGroup(t *testing.T) {
	t.Parallel()
	master, slave := startSyncPair(t, "profile=5.5.0")
	slave.want(0, "", remoting.UpdateBrokerConfig, "", "fileReservedTime=100")
	slave.want(0, "", remoting.UpdateBrokerConfig, "", "flushIntervalCommitLog=7")
	slave.want(remoting.InvalidParameter, "", remoting.UpdateBrokerConfig, "", "fileReservedTime=1\nflushIntervalCommitLog=8")
	master.wantBody(remoting.GetBrokerConfig, "fileReservedTime=100\n", "flushIntervalCommitLog=500\n")
	require.NoError(t, slave.promote(false))
	slave.wantBody(remoting.GetBrokerConfig, "fileReservedTime=100\n", "flushIntervalCommitLog=7\n")
}

func TestChanges_TheClusterNamesADifference(t *testing.T) {
	t.Parallel()
	master := startFirstMember(t)
	slave := master.startFollower(1, "timerMaxDelaySec=5", "timerMaxNames=5", "flushIntervalCommitLog=7")
	master.awaitRoute(master, slave)
	c := adminAs(t, "", master.NameServerAddr())
	named := func() (keys []string) {
		for _, p := range require.Value(c.Topology(t.Context(), nil))(t).Problems {
			if _, rest, ok := strings.Cut(p.What, "would change "); ok {
				keys = append(keys, rest[:strings.Index(rest, ":")])
			}
		}
		return keys
	}
	assert.EqualSlices(t, named(), []string{"timerMaxDelaySec", "timerMaxNames"}, "it names")
	master.want(0, "", remoting.UpdateBrokerConfig, "", "timerMaxDelaySec=259200") // the master's value already
	slave.await("one difference", func(replica.Status) bool { return slices.Equal(named(), []string{"timerMaxNames"}) })
}

func TestChanges_SettingsReachAFullSlave(t *testing.T) {
	t.Parallel()
	master := startFirstMember(t, "storePathRootDir="+fixture.DiskDir(t))
	slave := master.startFollower(1, "storePathRootDir="+fixture.DiskDir(t))
	if slave.store().Stats().DiskRatio <= 0.01 {
		t.Skip("no ratio makes so empty a disk count as full")
	}
	master.want(0, "", remoting.UpdateBrokerConfig, "", "diskSpaceWarningLevelRatio=1")
	slave.awaitProblem("diskSpaceWarningLevelRatio")
	master.want(0, "", remoting.UpdateBrokerConfig, "", "diskSpaceWarningLevelRatio=100")
	await.Until(t, "room on both", func() bool { return slave.store().Appendable() == nil && master.store().Appendable() == nil })
	master.send("after")
	slave.awaitBodies("after")
}

func TestChanges_ReachASlaveAboveTheDiskRatio(t *testing.T) {
	t.Parallel()
	master := startFirstMember(t, "storePathRootDir="+fixture.DiskDir(t))
	slave := master.startFollower(1, "storePathRootDir="+fixture.DiskDir(t))
	if slave.store().Stats().DiskRatio <= 0.01 {
		t.Skip("no ratio makes so empty a disk count as full")
	}
	master.send("before")
	slave.awaitBodies("before")
	master.want(0, "", remoting.UpdateBrokerConfig, "", "diskSpaceWarningLevelRatio=1")
	slave.awaitProblem("this slave is still replicating") // without a problem, a full master would hand over to it
	end := master.store().LogEnd()
	master.want(0, "", remoting.UpdateBrokerConfig, "", "fileReservedTime=100")
	await.Until(t, "the slave to copy the change", func() bool { return slave.store().LogEnd() > end })
}

func TestChanges_NoMoreCopiesThanBrokers(t *testing.T) {
	t.Parallel()
	master, _ := startSyncPair(t)
	master.want(remoting.InvalidParameter, "", remoting.UpdateBrokerConfig, "", "inSyncReplicas=3")
	master.want(0, "", remoting.UpdateBrokerConfig, "", "inSyncReplicas=1")
	master.want(0, "", remoting.UpdateBrokerConfig, "", "inSyncReplicas=2")
}

func TestChanges_ThatCannotBeSavedSayWhatHappened(t *testing.T) {
	t.Parallel()
	m := startFirstMember(t, protection...)
	m.want(0, "root", remoting.SendMessageV2, sendFields("T"), "m")
	m.want(0, "root", remoting.UpdateAndCreateSubscriptionGroup, "", `{"groupName":"G"}`)
	for _, name := range []string{"wheelmqDeletions.json.tmp", "subscriptionGroup.json.tmp"} {
		require.NoError(t, os.MkdirAll(filepath.Join(m.dir, "config", name, "in the way"), 0o700))
	}
	defer m.Crash()
	for _, c := range []struct {
		code         int32
		fields, want string
	}{
		{remoting.DeleteTopicInBroker, "topic=T", "the topic T is not deleted"},
		{remoting.DeleteSubscriptionGroup, "groupName=G", "the group G was deleted, but"},
	} {
		assert.Contains(t, m.want(remoting.SystemError, "root", c.code, c.fields, "").Remark, c.want)
	}
}

func innerWith(secret string) string {
	return `innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"` + secret + `"}`
}

// A slave has the records but has not applied them when it gets the new credentials.
func TestChanges_UsersSurviveANewInnerSecret(t *testing.T) {
	t.Parallel()
	master := startFirstMember(t, protection...)
	slave := master.startFollower(1, protection...)
	end := slave.store().LogEnd()
	slave.stop()
	master.addUser("before")
	master.want(0, "root", remoting.AuthUpdateUser, "username=inner", `{"password":"rotated"}`)
	master.addUser("after")
	piece := require.Value(master.store().ReadLog(end, 1<<20))(t)
	records := []byte(string(piece.Bytes))
	piece.Release()
	master.Crash()

	slave.start()
	require.Value(slave.store().Append(end, records))(t)
	slave.Crash()
	slave.start(innerWith("rotated"))
	slave.wantBody(remoting.AuthListUser, `"before"`, `"rotated"`, `"after"`)
	got := slave.Health().Parts["inner credentials"]
	assert.Equal(t, got.State, health.Up, "health: %+v", got)
}

func TestHealth_NamesInnerCredentialsThatAreRefused(t *testing.T) {
	t.Parallel()
	m := startFirstMember(t, protection...)
	m.stop()
	m.start(innerWith("only in the file"))
	wantDegraded(t, m.Health().Parts["inner credentials"], "new accessKey")
}

const waitsForSlaves = "wait until the slaves have the last"

// pull checks the code of a pull, and the offset at which the consumer goes on.
func (m *member) pull(offset int, code int32, next int) {
	m.t.Helper()
	reply := m.want(code, "", remoting.PullMessage, fmt.Sprint(pullAt, offset), "")
	require.Equal(m.t, fieldOf(reply, "nextBeginOffset"), fmt.Sprint(next), "a pull at %d goes on at", offset)
}

func (m *member) awaitSuccess(code int32, fields, body string) {
	m.t.Helper()
	await.Until(m.t, fmt.Sprint("request ", code), func() bool { return m.callAt(m.BrokerAddr(), "", code, fields, body).Code == 0 })
}

// restartWithTail leaves a master alone with the delivery of a timer, which the stopped slave lacks.
func restartWithTail(master, slave *member) {
	inAnHour := fmt.Sprintf(" i=TIMER_DELIVER_MS\x01%d\x02", time.Now().Add(time.Hour).UnixMilli())
	master.want(0, "", remoting.SendMessageV2, sendFields("T")+inAnHour, "due")
	slave.awaitFollowing(master)
	slave.stop()
	master.stop()
	master.wall = func() time.Time { return time.Now().Add(2 * time.Hour) }
	master.start(shortLease, "haMaxTimeSlaveNotCatchup=1000") // a lone master waits for both
	master.await("the delivery", func(s replica.Status) bool { return s.MaxOffset > s.ConfirmOffset })
	for _, end := range []func(){master.stop, func() { master.Crash() }} {
		end()
		master.start()
		master.awaitProblem(waitsForSlaves)
		master.pull(0, remoting.Success, 1)
		master.pull(1, remoting.ServiceNotAvailable, 1)
		master.pull(5, remoting.PullNotFound, 5)
	}
	for _, code := range []int32{remoting.GetMaxOffset, remoting.PopMessage, remoting.PeekMessage, remoting.ViewMessageByID} {
		master.want(remoting.ServiceNotAvailable, "", code, "topic=T queueId=0", "")
	}
}

func TestMaster_HidesWhatItsSlaveLacks(t *testing.T) {
	t.Parallel()
	for name, remedy := range map[string]func(master, slave *member){
		"the slave returns": func(_, slave *member) { slave.start() },
		"force":             func(master, _ *member) { require.NoError(master.t, master.promote(true)) },
		"one copy":          func(master, _ *member) { master.awaitSuccess(remoting.UpdateBrokerConfig, "", "minInSyncReplicas=1") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			master, slave := startPairWithTwoCopies(t)
			restartWithTail(master, slave)
			remedy(master, slave)
			master.await("the whole log", func(s replica.Status) bool { return s.ConfirmOffset == s.MaxOffset })
			master.pull(1, remoting.Success, 2)
			if name == "force" {
				slave.start()
			}
			master.awaitSuccess(remoting.SendMessageV2, sendFields("T")+" i=TIMER_DELAY_MS\x011\x02", "next")
			master.awaitBodies("first", "due", "next")
		})
	}
}

func startPairThatConfirmsNothing(t *testing.T) (a, b *member, controller string) {
	controller = startController(t, freeport.Addr(t)).ControllerAddr()
	a = join(t, controller, "minInSyncReplicas=2", "inSyncReplicas=3", "slaveTimeout=50")
	a.awaitProblem("1 of the required 2")
	b = join(t, controller, "minInSyncReplicas=2")
	a.await("two brokers in sync", func(s replica.Status) bool { return s.Writable && len(s.InSyncSet) == 2 })
	b.awaitFollowing(a)
	return a, b, controller
}

// The slave inherits a message and the creation of a topic.
func TestElected_InheritedRecordsActOnceASlaveHasThem(t *testing.T) {
	t.Parallel()
	a, b, controller := startPairThatConfirmsNothing(t)
	a.want(remoting.FlushSlaveTimeout, "", remoting.SendMessageV2, sendFields("T"), "unconfirmed")
	b.await("the log", func(s replica.Status) bool { return s.MaxOffset == a.status().MaxOffset })
	a.Crash()
	b.awaitProblem(waitsForSlaves)
	b.awaitBodies()
	c := join(t, controller, "slaveReadEnable=true")
	b.awaitWritable()
	b.pull(0, remoting.Success, 1)
	await.Until(t, "the topic and the message on the new slave", func() bool {
		return c.status().ConfirmOffset > 0 && c.callAt(c.BrokerAddr(), "", remoting.PullMessage, pullAt+"0", "").Code == 0
	})
}
