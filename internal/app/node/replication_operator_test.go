package node_test

import (
	"context"
	"errors"
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// Its connection to the name server comes from 127.0.0.1, where it does not listen.
func TestSlave_RegistersItsBoundAddress(t *testing.T) {
	master := startFirstMember(t)
	master.awaitRoute(master, master.startSlave(1, "bindAddress=127.0.0.2", "brokerIP1="))
}

func TestAdmin_FollowsANewMaster(t *testing.T) {
	master, slave := startPair(t)
	c := admin.New(admin.Options{NameServers: []string{master.NameServerAddr(), slave.NameServerAddr()}, Timeout: await.Patience})
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), await.Patience)
	defer cancel()
	tail := &admin.Tail{Topic: "T", QueueID: -1, Last: 1}
	ends := must(c.Last(ctx, tail, func(*admin.Message) error { return nil }))(t)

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
	if startMember(t, "controllerDLegerPeers=n1-"+a).logged("without enableControllerInNamesrv") != 1 {
		t.Error("no warning that the listed controller does not run")
	}
}

func TestMaster_NamesTheIDOfAReplacedStore(t *testing.T) {
	_, master, slave := startElectedPair(t)
	slave.stop()
	slave.start("storePathRootDir=" + t.TempDir())
	master.awaitProblem("its store was replaced, run wheelmq controller forget broker-a 2")
}
