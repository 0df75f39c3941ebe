package ha

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
)

// bothProtocols runs a test with the preface and with RocketMQ's plain protocol.
func bothProtocols(t *testing.T, test func(t *testing.T, master *node)) {
	t.Parallel()
	for name, native := range map[string]bool{"native": true, "rocketmq": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			master := newNode(t, 0).lead(ServerOptions{Settings: Settings{BatchSize: 333}})
			master.master.Native, master.master.FileSize = native, fileSize
			test(t, master)
		})
	}
}

func TestClient_CopiesTheWholeLogAndResumes(t *testing.T) {
	bothProtocols(t, func(t *testing.T, master *node) {
		slave := newNode(t, 1, withFiles(5*fileSize))
		for _, records := range []int{1, 0, 50, 3} {
			slave.follow(master.fill(records)).equals(master)
			slave.reopen()
		}
		assert.Equal(t, slave.store.Epoch() == master.store.Epoch(), master.master.Native, "the store epochs are equal")
		slave.follow(master)
		await.Until(t, "the slave knows that it has caught up", func() bool { return slave.client.Status().CaughtUp })
		require.NoError(t, master.fill(20).server.Drain(t.Context()))
		r := master.server.Status().Replicas
		assert.True(t, r[0].LagBytes == 0 && r[0].LagMs == 0 && r[0].InSync, "status: %+v", r)
	})
}

func TestClient_Outrun_StartsOverAfterAWipe(t *testing.T) {
	bothProtocols(t, func(t *testing.T, master *node) {
		slave := newNode(t, 1).follow(master.fill(3))
		slave.equals(master)
		slave.reopen()
		master.fill(60).expire()
		require.ErrorIs(t, slave.try(master.master, ClientOptions{}), ErrOutrun)
		require.NoError(t, slave.store.Wipe())
		slave.reopen()
		master.master.MinOffset = master.store.MinCommitLogOffset()
		slave.follow(master).equals(master.fill(30))
	})
}

func TestClient_EmptySlaveThatSeeds_IsOutrunByTheFirstDeletion(t *testing.T) {
	bothProtocols(t, func(t *testing.T, master *node) {
		require.NoError(t, newNode(t, 1).try(master.fill(40).master, ClientOptions{Seeds: true}))
		require.NoError(t, newNode(t, 2).try(master.master, ClientOptions{Seeds: true, FromLastFile: true}))
		master.expire()
		master.master.MinOffset = master.store.MinCommitLogOffset()
		slave := newNode(t, 3)
		if err := slave.try(master.master, ClientOptions{Seeds: true}); !master.master.Native {
			require.NoError(t, err) // RocketMQ's log holds all its timers
		} else if !errors.Is(err, ErrOutrun) || slave.store.LogEnd() != 0 {
			t.Errorf("the slave's log ends at %d: %v", slave.store.LogEnd(), err)
		}
	})
}

func TestClient_OtherLog_IsRefusedAndKept(t *testing.T) {
	bothProtocols(t, func(t *testing.T, master *node) {
		slave := newNode(t, 1).follow(master.fill(5))
		slave.equals(master)
		slave.lead(ServerOptions{}).fill(3).reopen()
		before := string(slave.log())
		for _, records := range []int{0, 3, 20} { // the master's log is shorter, as long, longer
			err := slave.try(master.fill(records).master, ClientOptions{})
			require.True(t, errors.Is(err, ErrDiverged) && string(slave.log()) == before, "after %d more records: %v", records, err)
		}
	})
}

func TestClient_UnrelatedStore_IsNotOutrun(t *testing.T) {
	t.Parallel()
	master, other := newNode(t, 0).lead(ServerOptions{}).fill(40), newNode(t, 1).lead(ServerOptions{}).fill(1)
	master.expire()
	other.reopen()
	assert.ErrorIs(t, other.try(master.master, ClientOptions{}), ErrDiverged, other.client.Status().Err)
}

func TestClient_FromLastFile(t *testing.T) {
	t.Parallel()
	master, slave := newNode(t, 0).lead(ServerOptions{}).fill(40), newNode(t, 1)
	require.NoError(t, slave.try(master.master, ClientOptions{FromLastFile: true}))
	require.NoError(t, master.server.Drain(t.Context()))
	master.expire()
	slave.equals(master)
}

func TestClient_FullDisk_LeavesAndReturns(t *testing.T) {
	t.Parallel()
	master := newNode(t, 0).lead(ServerOptions{})
	slave := newNode(t, 1, func(o *store.Options) { o.Retention.Keep = true }).follow(master)
	slave.opts.Memory.SetLimit(1)
	master.fill(100)
	await.Until(t, "the slave names the disk and leaves", func() bool {
		err := slave.client.Status().Err
		return err != nil && strings.Contains(err.Error(), "full") && len(master.server.Status().Replicas) == 0
	})
	slave.opts.Memory.SetLimit(0)
	slave.equals(master)
}

func TestServer_SyncMaster_CountsBrokers(t *testing.T) {
	t.Parallel()
	master := newNode(t, 0).lead(ServerOptions{Settings: Settings{InSyncReplicas: 3}})
	put := master.send(10)
	require.NoError(t, newNode(t, 1).try(master.master, ClientOptions{Learner: true}))
	at := master.store.Replicated()
	assert.True(t, at > master.store.LogEnd(), "answers with offsets wait for a WheelMQ slave at %d", at)
	for range 2 { // two connections of one host
		require.NoError(t, master.dial().writeReport(master.store.LogEnd()))
	}
	await.Until(t, "all have reported", func() bool {
		return len(master.server.Status().Replicas) == 3 && master.store.Replicated() == master.store.LogEnd()
	})
	master.holdsBack(put)
	newNode(t, 2).follow(master)
	put.want(t, store.PutOK)
}

func TestServer_Tune_StartsAndEndsTheWaiting(t *testing.T) {
	t.Parallel()
	master := newNode(t, 0).lead(ServerOptions{}).fill(1)
	master.server.Tune(Settings{InSyncReplicas: 2, SlaveTimeout: time.Millisecond})
	master.send(10).want(t, store.FlushSlaveTimeout)
	master.server.Tune(patient(Settings{InSyncReplicas: 2}))
	put := master.send(10)
	master.server.Tune(Settings{})
	put.want(t, store.PutOK)
}

func TestServer_ImpossibleReport_AcknowledgesNothing(t *testing.T) {
	t.Parallel()
	master := newNode(t, 0).lead(ServerOptions{Settings: Settings{InSyncReplicas: 2}})
	put := master.send(10)
	for _, reports := range [][]int64{{0, 1 << 20}, {int64(be.Uint64([]byte("GET / HT")))}, {-2}} {
		w := master.dial()
		for _, offset := range reports {
			require.NoError(t, w.writeReport(offset))
		}
		require.Value(io.ReadAll(w.in))(t)
		master.holdsBack(put)
	}
	assert.Contains(t, master.server.Status().Refused, "outside of this master's", "Refused")
}

func TestServer_SilentSlave_GetsHeartbeatsOrIsClosed(t *testing.T) {
	t.Parallel()
	master := newNode(t, 0).lead(ServerOptions{Settings: Settings{Heartbeat: time.Millisecond}})
	w := master.dial()
	require.NoError(t, w.writeReport(0))
	f, err := w.readFrame()
	assert.True(t, err == nil && f == (frame{}), "heartbeat: %+v, %v", f, err)
	master.server.Tune(Settings{Housekeeping: time.Millisecond})
	_, err = master.dial().readFrame()
	assert.ErrorIs(t, err, io.EOF)
}

// Only the lower bound is asserted, which no load can break.
func TestServer_FlowControl(t *testing.T) {
	t.Parallel()
	master := newNode(t, 0).lead(ServerOptions{Settings: Settings{BytesPerSecond: 100_000}}).fill(50)
	began := time.Now()
	newNode(t, 1).follow(master).equals(master)
	assert.AtLeast(t, time.Since(began), 300*time.Millisecond, "the time for %d bytes", master.store.LogEnd())
}
