package node_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/internal/node"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/internal/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

// TestWallClockSteps_ChangeNoDelay steps the wall clock of an instance with a pending delayed
// message, while it runs and once more over a restart.
func TestWallClockSteps_ChangeNoDelay(t *testing.T) {
	t.Parallel()
	for name, step := range map[string]time.Duration{
		"ten minutes ahead": 10 * time.Minute, "ten minutes back": -10 * time.Minute, "a day ahead": 24 * time.Hour, "a day back": -24 * time.Hour,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var stepped atomic.Int64
			dir := t.TempDir()
			run := func() *node.Instance {
				return startStepped(t, dir, func() time.Time { return time.Now().Add(time.Duration(stepped.Load())) })
			}
			i := run()
			began := time.Now()
			sendDelayed(t, i.BrokerAddr(), "1")
			sendDelayed(t, i.BrokerAddr(), "2")

			stepped.Store(int64(step))
			awaitDelivered(t, i.BrokerAddr(), 1)
			assert.AtLeast(t, time.Since(began), 2*time.Second, "a delay of 2 s ended after")
			require.NoError(t, i.Close(context.Background()))
			stepped.Store(2 * int64(step))
			i = run()
			awaitDelivered(t, i.BrokerAddr(), 2)
			assert.AtLeast(t, time.Since(began), 4*time.Second, "a delay of 4 s ended after")
			require.NoError(t, i.Close(context.Background()))
		})
	}
}

func startStepped(t *testing.T, dir string, wall func() time.Time) *node.Instance {
	t.Helper()
	cfg := config.Default()
	cfg.ListenPort, cfg.NamesrvListenPort, cfg.HTTPPort, cfg.BindAddress, cfg.StorePathRootDir = 0, 0, 0, "127.0.0.1", dir
	cfg.MessageDelayLevel = "2s 4s"
	start := node.Config{Config: cfg, Log: testlog.Quiet()}
	start.SetWall(wall)
	i, err := node.Start(t.Context(), start)
	require.NoError(t, err)
	return i
}

func sendDelayed(t *testing.T, addr, level string) {
	t.Helper()
	reply := call(t, addr, remoting.SendMessageV2, map[string]string{
		"a": "P", "b": "T", "c": "TBW102", "d": "4", "e": "0", "f": "0", "g": "1", "h": "0", "i": "DELAY\x01" + level + "\x02", "j": "0", "k": "false", "m": "false",
	}, "level "+level)
	if reply.Code != remoting.Success {
		t.Fatalf("send: code %d, %s", reply.Code, reply.Remark)
	}
}

// awaitDelivered waits until queue 0 of topic T ends at end. The limit is far from any delay and
// nearer than any step.
func awaitDelivered(t *testing.T, addr string, end int) {
	t.Helper()
	await.Until(t, fmt.Sprintf("%d messages are delivered", end), func() bool {
		reply := call(t, addr, remoting.GetMaxOffset, map[string]string{"topic": "T", "queueId": "0"}, "")
		got, _ := reply.Ext.Get("offset")
		return string(got) == string(rune('0'+end))
	})
}
