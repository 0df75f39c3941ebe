package node_test

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"weak"

	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// inMemory starts an instance whose store is in memory.
func inMemory(t *testing.T, set ...string) guarded {
	t.Helper()
	return startGuarded(t, node.Config{Test: &node.TestConfig{Memory: true}}, set...)
}

func TestInMemory_RestartsInSequence(t *testing.T) {
	ctx := context.Background()
	i := inMemory(t, "flushDiskType=SYNC_FLUSH")
	broker, namesrv := i.BrokerAddr(), i.NameServerAddr()
	keepsPorts := func(what string, err error) {
		t.Helper()
		require.NoError(t, err, what)
		require.Equal(t, i.BrokerAddr(), broker, what)
		require.Equal(t, i.NameServerAddr(), namesrv, what)
	}
	i.send("1")
	keepsPorts("restart", i.Restart(ctx))
	assert.Equal(t, i.queueEnd(0), "1", "messages after a restart")
	i.send("2")
	keepsPorts("kill", i.Kill(ctx))
	assert.Equal(t, i.queueEnd(0), "2", "each message was durable when it was acknowledged")
	keepsPorts("snapshot", i.Snapshot(ctx, "two"))
	i.send("3")
	for range 2 {
		keepsPorts("restore", i.Restore(ctx, "two"))
		assert.Equal(t, i.queueEnd(0), "2", "messages after restoring two")
		i.send("another third")
	}
	keepsPorts("reset", i.Reset(ctx))
	i.send("1")
	assert.Equal(t, i.queueEnd(0), "1", "messages after a reset and a send")
	assert.Error(t, i.Restore(ctx, "none"), "what was never kept was restored")
}

func TestInMemory_KillLosesWhatWasNotDurable(t *testing.T) {
	ctx := context.Background()
	i := inMemory(t, "flushIntervalCommitLog=3600000", "flushCommitLogThoroughInterval=3600000")
	i.send("1")
	require.NoError(t, i.Snapshot(ctx, "made durable"))
	i.send("2")
	require.NoError(t, i.Kill(ctx))
	assert.Equal(t, i.queueEnd(0), "1", "only one message was durable")
}

// TestOnDisk_KillIsNoCleanEnd looks at what a clean end would have saved.
func TestOnDisk_KillIsNoCleanEnd(t *testing.T) {
	ctx := context.Background()
	dir := t.TempDir()
	i := startGuarded(t, node.Config{Test: &node.TestConfig{}}, "storePathRootDir="+dir)
	i.send("1")
	require.NoError(t, i.Kill(ctx))
	assert.Equal(t, i.queueEnd(0), "1", "the machine kept the message")
	require.NoError(t, i.Control().CreateGroup(ctx, "G", 1))
	// An offset is saved half a second later by itself, which a slow machine may need for the kill.
	for range 5 {
		i.want(0, "", remoting.UpdateConsumerOffset, "consumerGroup=G topic=T queueId=0 commitOffset=1", "")
		require.NoError(t, i.Kill(ctx))
		if _, err := os.Stat(filepath.Join(dir, "config", "consumerOffset.json")); err != nil {
			return
		}
		require.NoError(t, os.Remove(filepath.Join(dir, "config", "consumerOffset.json")))
	}
	t.Error("a killed server saved the offset that was committed just before")
}

func TestInMemory_ResetAndRestoreOfABrokenServer(t *testing.T) {
	ctx := context.Background()
	i := inMemory(t)
	i.send("kept")
	require.NoError(t, i.Snapshot(ctx, "kept"))
	for name, repair := range map[string]func(context.Context) error{
		"kept": func(ctx context.Context) error {
			i.Control().Faults()[0].Remove()
			return i.Restore(ctx, "kept")
		},
		"": i.Reset,
	} {
		i.send("dropped")
		require.Value(i.Control().AddFault(fault.Rule{FsyncFails: true}))(t)
		require.Error(t, i.Restart(ctx), "a server started on a disk that fails")
		require.NoError(t, repair(ctx), "%q", name)
		assert.Len(t, i.Control().Faults(), 0, "%q: rules in force", name)
		assert.Equal(t, i.Control().Stored("T"), int64(min(len(name), 1)), "%q: messages are there", name)
	}
}

func TestInMemory_ConcurrentRestarts(t *testing.T) {
	i := inMemory(t)
	var all sync.WaitGroup
	for _, step := range []func(context.Context) error{
		i.Kill, i.Reset, i.Restart,
		func(ctx context.Context) error { return i.Snapshot(ctx, "any") },
	} {
		for range 2 {
			all.Go(func() { assert.NoError(t, step(context.Background())) })
		}
	}
	all.Wait()
	i.send("x")
}

func TestInMemory_CloseDropsTheStore(t *testing.T) {
	i := inMemory(t)
	i.send("1")
	require.NoError(t, i.Snapshot(t.Context(), "one"))
	store := weak.Make(i.Memory())
	require.NoError(t, i.Close(t.Context()))
	await.Until(t, "the collection of the store", func() bool {
		runtime.GC()
		return store.Value() == nil
	})
	assert.Equal(t, len(i.Snapshots()), 0)
}
