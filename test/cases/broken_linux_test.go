package cases

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// breakStore takes the unwritten end of the log file away, so that the next writes fault as on a full Btrfs. It returns
// the number of acknowledged messages.
func breakStore(t *testing.T, target *peer.Target, c *wire.Conn, store, topic string) (acknowledged int) {
	t.Helper()
	c.MustCreateTopic(t, topic, 1)
	log := filepath.Join(store, "commitlog", "00000000000000000000")
	send := wire.Send{Topic: topic, Body: make([]byte, 10_000)}
	c.MustSend(t, send)
	require.NoError(t, os.Truncate(log, 64<<10))
	for acknowledged = 1; c.Send(t, send).Code == wire.Success; acknowledged++ {
		require.AtMost(t, acknowledged, 100, "the store does not break")
	}
	require.NoError(t, os.Truncate(log, 2<<20))
	live, ready := statusOf(t, target, "/live"), statusOf(t, target, "/ready")
	assert.True(t, live != http.StatusOK && ready == http.StatusOK, "/live answers %d and /ready %d", live, ready)
	return acknowledged
}

func statusOf(t *testing.T, target *peer.Target, path string) int {
	t.Helper()
	status, _ := peer.HTTP(t, http.MethodGet, target.HTTPAddr+path, "")
	return status
}

func wantStored(t *testing.T, target *peer.Target, topic string, want int) {
	t.Helper()
	n := len(wire.Dial(t, target.BrokerAddr).PullAll(t, wire.Pull{Group: "broken", Topic: topic}))
	assert.Equal(t, n, want, "messages are stored")
}

func TestBrokenStore_EndsTheProcess(t *testing.T) {
	t.Parallel()
	peer.OnlyOurs(t, "the real broker dies of the fault")
	dir, topic := t.TempDir(), suite.Name(t, "topic")
	target, c := onDisk(t, dir, map[string]string{"diskSpaceWarningLevelRatio": "100"})
	acknowledged := breakStore(t, target, c, filepath.Join(dir, "store"), topic)
	assert.Equal(t, target.AwaitEnd(), 1, "the exit code")
	assert.Contains(t, target.Log(), "needs a restart")
	target.Launch()
	wantStored(t, target, topic, acknowledged)
}

func TestBrokenStore_OfAFullDiskIsOpenedAgainWhenThereIsSpace(t *testing.T) {
	t.Parallel()
	dir, ballast := smallDisk(t, 64, 48)
	topic := suite.Name(t, "topic")
	target, c := onDisk(t, dir, map[string]string{"diskSpaceWarningLevelRatio": "100", "diskMaxUsedSpaceRatio": "99"})
	acknowledged := breakStore(t, target, c, filepath.Join(dir, "store"), topic)
	suite.Eventually(t, slow, "the server waits", func() bool { return strings.Contains(target.Log(), "waiting for space") })
	wantStored(t, target, topic, acknowledged)
	require.NoError(t, os.Remove(ballast))
	suite.Eventually(t, slow, "the store is open again", func() bool { return statusOf(t, target, "/health") == http.StatusOK })
	wire.Dial(t, target.BrokerAddr).MustSend(t, wire.Send{Topic: topic, Body: []byte("after")})
	wantStored(t, target, topic, acknowledged+1)
}

func TestConnections_OfAllPortsLeaveDescriptorsForTheStore(t *testing.T) {
	t.Parallel()
	peer.OnlyOurs(t, "the real broker keeps no reserve")
	const files = 256
	target, c := onDisk(t, t.TempDir(), map[string]string{"diskSpaceWarningLevelRatio": "100", "flushDiskType": "SYNC_FLUSH"})
	require.NoError(t, unix.Prlimit(target.PIDs()[0], unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: files, Max: files}, nil))
	var flood []net.Conn
	leave := func() {
		for _, nc := range flood {
			nc.Close()
		}
	}
	defer leave()
	fill := func(addrs ...string) {
		for i := range 2 * files {
			nc := require.Value(net.Dial("tcp", addrs[i%len(addrs)]))(t)
			flood = append(flood, nc)
		}
	}
	fill(target.BrokerAddr, target.NameServerAddr, target.GRPCAddr)
	suite.Eventually(t, slow, "a refusal in words", func() bool { return strings.Contains(target.Log(), "raise ulimit -n") })
	assert.Equal(t, statusOf(t, target, "/live"), http.StatusOK, "a probe")
	fill(target.HTTPAddr)
	for i := range 20 { // each needs new files
		c.MustSend(t, wire.Send{Topic: fmt.Sprint("flooded", i), Body: make([]byte, 60_000)})
	}
	leave()
	suite.Eventually(t, slow, "a new client is served", func() bool {
		fresh := wire.Dial(t, target.BrokerAddr)
		defer fresh.Close()
		_, err := fresh.Pull(t.Context(), wire.Pull{Group: "flooded", Topic: "flooded0"})
		return err == nil
	})
	assert.False(t, strings.Contains(target.Log(), unix.EMFILE.Error()), "descriptors have run out:\n%s", target.Log())
}
