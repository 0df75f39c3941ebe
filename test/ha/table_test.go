package ha

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/traffic"
	"github.com/wheelmq/wheelmq/test/wire"
)

// TestTable takes every combination of master, slave and controller through the life of a group.
func TestTable(t *testing.T) {
	mixes(t, func(t *testing.T, kinds []string) {
		g := group.Start(t, group.Options{NameServer: kinds[2], Controllers: 1})
		r := &row{first: g.AddBroker(kinds[0], steady()), second: g.AddBroker(kinds[1], steady())}
		r.first.Start()
		r.ledger = newLedger(t, g, g.AwaitInSync())
		for _, step := range []struct {
			name   string
			do     func()
			master *group.Node
		}{
			{"catch up from empty", r.fromEmpty, r.first},
			{"catch up from a copy", r.fromCopy, r.first},
			{"catch up after a cut", r.afterCut, r.first},
			{"failover", r.failover, r.second},
			{"the old master returns", r.first.Start, r.second},
			{"the old master leads again", r.second.Kill, r.first},
		} {
			began := time.Now()
			step.do()
			r.checkMaster(step.master)
			t.Logf("ok  %-27s %5.1f s", step.name, time.Since(began).Seconds())
		}
	}, "ours-ours-ours", "ours-ours-peer", "ours-peer-ours", "ours-peer-peer",
		"peer-ours-ours", "peer-ours-peer", "peer-peer-ours", "peer-peer-peer")
}

// steady returns keys under which a stall of the machine changes neither the master nor the in-sync set.
func steady() group.Conf {
	conf := traffic.Conf()
	conf["allAckInSyncStateSet"] = "true"
	conf["controllerHeartBeatTimeoutMills"], conf["haMaxTimeSlaveNotCatchup"] = "30000", "8000"
	return conf
}

// row is one group of the table.
type row struct {
	*ledger
	first, second *group.Node
}

// tail is the body of a message that only the first master ever had.
const tail = "never replicated"

// checkMaster checks that b leads, serves all that was acknowledged, takes more and replicates it.
func (r *row) checkMaster(b *group.Node) {
	r.t.Helper()
	require.Equal(r.t, r.g.AwaitWhole(), b, "the master")
	r.send(b, moreThanAFile)
	require.False(r.t, slices.Contains(r.verify(b), tail), "%s serves a message that the failover had dropped", b)
	r.g.AwaitWhole()
}

func (r *row) fromEmpty() {
	r.send(r.first, 2*moreThanAFile)
	r.second.Start()
}

// fromCopy gives the slave a snapshot of the master's disk. It keeps only its identity.
func (r *row) fromCopy() {
	const identity = "brokerIdentity"
	r.second.Kill()
	r.send(r.first, moreThanAFile)
	old := r.second.Store + ".old"
	require.NoError(r.t, os.Rename(r.second.Store, old))
	r.first.Freeze()
	r.first.CopyStore(r.second.Store)
	r.first.Thaw()
	require.NoError(r.t, os.Rename(filepath.Join(old, identity), filepath.Join(r.second.Store, identity)))
	r.send(r.first, moreThanAFile)
	r.second.Start()
}

// afterCut cuts the link until the master has gone on alone.
func (r *row) afterCut() {
	r.g.Cut(r.first.Host, r.second.Host)
	r.send(r.first, moreThanAFile)
	r.g.Heal()
}

// failover kills a master whose log is longer than its slave's, so that it must cut its log when it returns.
func (r *row) failover() {
	r.g.AwaitTopic(traffic.Topic)
	before, err := r.first.LogEnd()
	r.g.Cut(r.first.Host, r.second.Host)
	m := message(tail)
	require.NoError(r.t, errors.Join(err, wire.Dial(r.t, r.first.Addr).Oneway(wire.SendMessageV2, m.Header(), m.Body)))
	r.g.Await("the tail in the master's log", func() error {
		end, err := r.first.LogEnd()
		if err == nil && end == before {
			err = fmt.Errorf("it ends at %d", end)
		}
		return err
	})
	r.first.Kill()
	r.g.AwaitInSync()
	r.g.Heal()
}
