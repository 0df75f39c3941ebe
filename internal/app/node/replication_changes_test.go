package node_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func startSyncPair(t *testing.T, set ...string) (master, slave *member) {
	t.Parallel()
	set = append(slices.Clone(set), "inSyncReplicas=2")
	master = startMember(t, append(slices.Clone(set), "brokerRole=SYNC_MASTER")...)
	slave = master.startSlave(1, set...)
	slave.awaitFollowing(master)
	return master, slave
}

func TestChanges_UsersSurviveACrash(t *testing.T) {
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
	log := must(os.ReadFile(filepath.Join(slave.dir, "commitlog", "00000000000000000000")))(t)
	assert.True(t, bytes.Contains(log, []byte(`"name":"last"`)), "the log lacks the user, or shows its password")
	assert.False(t, bytes.Contains(log, []byte(password)), "the log lacks the user, or shows its password")
}

func TestChanges_SettingsReachTheGroup(t *testing.T) {
	master, slave := startSyncPair(t, "profile=5.5.0")
	slave.want(0, "", remoting.UpdateBrokerConfig, "", "fileReservedTime=100")
	slave.want(0, "", remoting.UpdateBrokerConfig, "", "flushIntervalCommitLog=7")
	slave.want(remoting.InvalidParameter, "", remoting.UpdateBrokerConfig, "", "fileReservedTime=1\nflushIntervalCommitLog=8")
	master.wantBody(remoting.GetBrokerConfig, "fileReservedTime=100\n", "flushIntervalCommitLog=500\n")
	require.NoError(t, slave.promote(false))
	slave.wantBody(remoting.GetBrokerConfig, "fileReservedTime=100\n", "flushIntervalCommitLog=7\n")
}

func TestChanges_TheClusterNamesADifference(t *testing.T) {
	master := startFirstMember(t)
	slave := master.startFollower(1, "timerMaxDelaySec=5", "timerMaxNames=5", "flushIntervalCommitLog=7")
	master.awaitRoute(master, slave)
	c := admin.New(admin.Options{NameServers: []string{master.NameServerAddr()}, Timeout: await.Patience})
	defer c.Close()
	named := func() (keys []string) {
		for _, p := range must(c.Topology(t.Context(), nil))(t).Problems {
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
