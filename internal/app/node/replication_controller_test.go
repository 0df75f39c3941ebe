package node_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func startController(t *testing.T, addr string) guarded {
	return startGuarded(t, node.Config{WithController: true, WithoutBroker: true, WithoutNameServer: true},
		"controllerDLegerPeers=n0-"+addr, "controllerDLegerSelfId=n0", "controllerStorePath="+t.TempDir())
}

// joining returns the settings of a member whose timeouts a slow machine does not reach.
func joining(controller string) []string {
	return []string{
		"enableControllerMode=true", "controllerAddr=" + controller, "brokerHeartbeatInterval=100",
		"controllerHeartBeatTimeoutMills=30000", "haMaxTimeSlaveNotCatchup=30000",
	}
}

// shortLease is for a test that waits for its end.
var shortLease = fmt.Sprint("controllerHeartBeatTimeoutMills=", max(3000, await.Scaled(3*time.Second).Milliseconds()))

func join(t *testing.T, controller string, set ...string) *member {
	return startMember(t, append(joining(controller), set...)...)
}

func joinAsMaster(t *testing.T, controller string, set ...string) *member {
	m := join(t, controller, set...)
	m.awaitWritable()
	return m
}

// addFollower lets another member join, and waits until that one has m's log.
func (m *member) addFollower(controller string, set ...string) *member {
	slave := join(m.t, controller, set...)
	slave.awaitFollowing(m)
	return slave
}

func startElectedPair(t *testing.T, masterSet ...string) (controller guarded, master, slave *member) {
	controller = startController(t, freeport.Addr(t))
	master = joinAsMaster(t, controller.ControllerAddr(), masterSet...)
	master.send("first")
	slave = master.addFollower(controller.ControllerAddr())
	master.await("two copies", func(s replica.Status) bool { return s.Copies == 2 })
	// A joining slave counts as a copy before the controller has made it a successor.
	await.Until(t, "the in-sync set", func() bool { return master.logged("the in-sync set changed") > 0 })
	return controller, master, slave
}

func TestElected_ChangesTheMasterWithoutLoss(t *testing.T) {
	t.Parallel()
	_, master, slave := startElectedPair(t)
	for _, change := range []func(){
		func() { master.Crash(); slave.awaitWritable(); master.start() },
		func() { master.stop(); slave.awaitWritable(); master.start() },
		func() { require.NoError(t, slave.promote(false)) },
		func() { master.want(0, "", remoting.DemoteBroker, "", "") },
	} {
		underTraffic(t, []*member{master, slave}, func() *member {
			change()
			return slave
		})
		master, slave = slave, master
		slave.awaitFollowing(master)
		master.awaitRoute(master)
	}
	slave.awaitBodies(master.bodies()...)
	slave.wantBody(remoting.GetBrokerEpochCache, `"epoch":5`, `"brokerId":2`)
	text, _ := os.ReadFile(filepath.Join(slave.dir, "brokerIdentity"))
	assert.Equal(t, string(text), "DefaultCluster#broker-a#2", "brokerIdentity")
}

func TestElected_ThreeBrokersKeepTwoCopies(t *testing.T) {
	t.Parallel()
	controller, a, b := startElectedPair(t)
	c := a.addFollower(controller.ControllerAddr())
	b.stop()
	a.send("second")
	c.stop()
	a.awaitProblem("1 of the required 2")
	a.want(remoting.SystemError, "", remoting.SendMessageV2, sendFields("T"), "refused")
	a.Crash()
	b.start()
	b.awaitProblem("the group has no master")
	require.ErrorContains(t, b.promote(false), "did not elect")
	a.start()
	a.awaitWritable()
	b.awaitBodies("first", "second")
}

func TestElected_WithoutItsController(t *testing.T) {
	t.Parallel()
	controller, master, slave := startElectedPair(t)
	require.NoError(t, controller.Close(t.Context()))
	master.await("no controller", func(s replica.Status) bool { return s.Controller == "" })
	master.send("confirmed by every broker that could be elected")
	slave.stop()
	master.awaitProblem("a majority of the controllers is down")
	master.want(remoting.ServiceNotAvailable, "", remoting.SendMessageV2, sendFields("T"), "refused")
}

// Without allAckInSyncStateSet only the lease stops the old master.
func TestElected_LeaseEndsBeforeTheNextMasterBegins(t *testing.T) {
	t.Parallel()
	controller := startController(t, freeport.Addr(t)).ControllerAddr()
	cable := newCable(t, controller)
	a := joinAsMaster(t, cable.addr, "allAckInSyncStateSet=false", shortLease)
	b := a.addFollower(controller)
	await.Until(t, "the controller knows the successor", func() bool { return a.logged("the in-sync set changed") > 0 })
	cable.silent.Store(true)
	b.awaitWritable()
	a.want(remoting.ServiceNotAvailable, "", remoting.SendMessageV2, sendFields("T"), "refused")
	b.send("accepted")
	cable.silent.Store(false)
	a.awaitBodies("accepted")
}

func TestElected_MasterWithABadDiskIsReplaced(t *testing.T) {
	t.Parallel()
	for name, rule := range map[string]fault.Rule{"broken": {FsyncFails: true}, "full": {DiskFull: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, master, slave := startElectedPair(t, shortLease)
			require.Value(master.Control().AddFault(rule))(t)
			// The send gives the disk something to sync. It may be refused already.
			_, _ = master.Control().Produce(t.Context(), control.Produce{Topic: "T", Body: []byte("x")})
			slave.awaitWritable()
			master.Crash()
		})
	}
}

func TestElected_StartsAnewAfterTheControllerIsLost(t *testing.T) {
	t.Parallel()
	controller, master, slave := startElectedPair(t)
	require.NoError(t, controller.Close(t.Context()))
	startController(t, controller.ControllerAddr())
	master.awaitProblem("the controller does not know this broker")
	for _, m := range []*member{master, slave} {
		m.stop()
		for _, name := range []string{"brokerIdentity", "epochFileCheckpoint", "epochFileCheckpoint.bak"} {
			require.NoError(t, os.RemoveAll(filepath.Join(m.dir, name)))
		}
	}
	master.start()
	master.awaitWritable()
	master.send("second")
	slave.start()
	slave.awaitBodies("first", "second")
}

// joinAsFirst starts a member with a message, and with the identity of the first one.
func joinAsFirst(t *testing.T, controller string) *member {
	dir := t.TempDir()
	lone := startFirstMember(t, "storePathRootDir="+dir)
	lone.send("copied")
	lone.stop()
	return joinWithFirstID(t, controller, dir)
}

func TestElected_EmptyStoreWithATakenIdGetsAnother(t *testing.T) {
	t.Parallel()
	controller, master, _ := startElectedPair(t)
	joinWithFirstID(t, controller.ControllerAddr(), t.TempDir()).awaitFollowing(master)
}

func joinWithFirstID(t *testing.T, controller, dir string) *member {
	require.NoError(t, os.WriteFile(filepath.Join(dir, "brokerIdentity"), []byte("DefaultCluster#broker-a#1\r\n"), 0o600))
	return join(t, controller, "storePathRootDir="+dir)
}

func TestElected_CopiedStoreDoesNotTakeTheId(t *testing.T) {
	t.Parallel()
	controller, master, _ := startElectedPair(t)
	joinAsFirst(t, controller.ControllerAddr()).awaitProblem("has this broker's id 1")
	master.send("second")
}

// The slave's last heartbeat is from before it copied the log.
func TestElected_HandsOverToASlaveThatHasJustCaughtUp(t *testing.T) {
	t.Parallel()
	server := startController(t, freeport.Addr(t))
	controller := server.ControllerAddr()
	master := joinAsMaster(t, controller)
	slave := master.addFollower(controller, "brokerHeartbeatInterval=2000")
	master.await("two copies", func(s replica.Status) bool { return s.Copies == 2 })
	await.Until(t, "the slave's first heartbeat", func() bool {
		state := master.callAt(controller, "", remoting.ControllerGetSyncStateData, "", `["broker-a"]`)
		return state.Code == remoting.Success && !strings.Contains(string(state.Body), `"alive":false`)
	})
	master.send("first")
	time.Sleep(300 * time.Millisecond) // for the master's heartbeat; without it the test passes too
	await.Until(t, "the hand-over", func() bool {
		reply := master.callAt(master.BrokerAddr(), "", remoting.DemoteBroker, "", "")
		// On a slow machine the controller may give up waiting for the slave's answer.
		if reply.Code != remoting.Success && server.logged("a candidate does not respond") == 0 {
			t.Fatalf("the demotion: %d %s", reply.Code, reply.Remark)
		}
		return reply.Code == remoting.Success
	})
	slave.awaitWritable()
	slave.awaitBodies("first")
}

// Its connection to the name server comes from 127.0.0.1, where it does not listen.
func TestSlave_RegistersItsBoundAddress(t *testing.T) {
	freeport.SkipUnlessLocal(t, "127.0.0.2")
	t.Parallel()
	master := startFirstMember(t)
	master.awaitRoute(master, master.startSlave(1, "bindAddress=127.0.0.2", "brokerIP1="))
}

func TestAdmin_FollowsANewMaster(t *testing.T) {
	t.Parallel()
	master, slave := startPair(t)
	c := adminAs(t, "", master.NameServerAddr(), slave.NameServerAddr())
	ctx, cancel := context.WithTimeout(t.Context(), await.Patience)
	defer cancel()
	tail := &admin.Tail{Topic: "T", QueueID: -1, Last: 1}
	ends := require.Value(c.Last(ctx, tail, func(*admin.Message) error { return nil }))(t)

	master.stop()
	require.NoError(t, slave.promote(true))
	slave.send("second")
	require.ErrorContains(t, c.Follow(ctx, tail, ends, func(m *admin.Message) error { return errors.New("shown: " + string(m.Body)) }),
		"shown: second")
}

func TestController_RefusesToRunAloneByMistake(t *testing.T) {
	t.Parallel()
	a, b := freeport.Addr(t), freeport.Addr(t)
	for _, mistake := range []string{"controllerDLedgerPeers=n1-" + a + ";n2-" + b, "controllerAddr=" + a + ";" + b} {
		_, err := tryGuarded(t, node.Config{}, "enableControllerInNamesrv=true", "controllerStorePath="+t.TempDir(), mistake)
		require.ErrorContains(t, err, "would elect masters alone")
	}
	listed := startMember(t, "controllerDLegerPeers=n1-"+a)
	assert.Equal(t, listed.logged("without enableControllerInNamesrv"), 1, "warnings that the listed controller does not run")
}

func TestMaster_NamesTheIDOfAReplacedStore(t *testing.T) {
	t.Parallel()
	_, master, slave := startElectedPair(t)
	slave.stop()
	slave.start("storePathRootDir=" + t.TempDir())
	master.awaitProblem("its store was replaced, run wheelmq controller forget broker-a 2")
}
