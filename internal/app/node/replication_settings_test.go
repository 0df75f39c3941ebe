package node_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestChanges_SettingsReachAFullSlave(t *testing.T) {
	master := startFirstMember(t)
	slave := master.startFollower(1)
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

func TestChanges_NoMoreCopiesThanBrokers(t *testing.T) {
	master, _ := startSyncPair(t)
	master.want(remoting.InvalidParameter, "", remoting.UpdateBrokerConfig, "", "inSyncReplicas=3")
	master.want(0, "", remoting.UpdateBrokerConfig, "", "inSyncReplicas=1")
	master.want(0, "", remoting.UpdateBrokerConfig, "", "inSyncReplicas=2")
}

func TestChanges_ThatCannotBeSavedSayWhatHappened(t *testing.T) {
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
		{remoting.DeleteSubscriptionGroup, "groupName=G", "the group G is deleted, but"},
	} {
		assert.Contains(t, m.want(remoting.SystemError, "root", c.code, c.fields, "").Remark, c.want)
	}
}

func innerWith(secret string) string {
	return `innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"` + secret + `"}`
}

// A slave has the records but has not applied them when it gets the new credentials.
func TestChanges_UsersSurviveANewInnerSecret(t *testing.T) {
	master := startFirstMember(t, protection...)
	slave := master.startFollower(1, protection...)
	end := slave.store().LogEnd()
	slave.stop()
	master.addUser("before")
	master.want(0, "root", remoting.AuthUpdateUser, "username=inner", `{"password":"rotated"}`)
	master.addUser("after")
	piece := must(master.store().ReadLog(end, 1<<20))(t)
	records := []byte(string(piece.Bytes))
	piece.Release()
	master.Crash()

	slave.start()
	must(slave.store().Append(end, records))(t)
	slave.Crash()
	slave.start(innerWith("rotated"))
	slave.wantBody(remoting.AuthListUser, `"before"`, `"rotated"`, `"after"`)
	got := slave.Health().Parts["inner credentials"]
	assert.Equal(t, got.State, health.Up, "health: %+v", got)
}

func TestHealth_NamesInnerCredentialsThatAreRefused(t *testing.T) {
	m := startFirstMember(t, protection...)
	m.stop()
	m.start(innerWith("only in the file"))
	wantDegraded(t, m.Health().Parts["inner credentials"], "new accessKey")
}
