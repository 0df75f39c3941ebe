package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// A smallMachine models a small cloud machine for one server: a file system of its own that reads and writes at the speed of
// slowDiskBytes and slowDiskReads, and a memory limit that includes the page cache.
type smallMachine struct {
	home   string
	memory throttle // the cgroup
	target *peer.Target
}

// startSmallMachine starts a server on a new machine. RocketMQ's heap does not count against the memory, so that both servers
// have the same page cache.
func startSmallMachine(t *testing.T, kind string, memoryBytes int64, conf map[string]string) *smallMachine {
	cgroups := string(require.Value(os.ReadFile("/proc/self/cgroup"))(t))
	_, own, v1 := strings.Cut(cgroups, ":memory:")
	if !v1 || os.Geteuid() != 0 {
		t.Skip("a small machine needs root, a loop device and cgroup v1")
	}
	own, _, _ = strings.Cut(own, "\n")
	m := &smallMachine{home: mountSlowDisk(t)}
	m.memory.dir = require.Value(os.MkdirTemp(filepath.Join("/sys/fs/cgroup/memory", own), "wheelmq-bench-"))(t)
	t.Cleanup(func() { assert.NoError(t, os.Remove(m.memory.dir)) })
	limit := func(bytes int64) error {
		return os.WriteFile(filepath.Join(m.memory.dir, "memory.limit_in_bytes"), []byte(strconv.FormatInt(bytes, 10)), 0)
	}
	if kind == peer.Ours {
		require.NoError(t, limit(memoryBytes))
	}
	m.inside(t, func() { m.target = peer.StartForBenchmarkIn(t, kind, m.home, conf) })
	t.Cleanup(m.target.Kill) // a clean stop would write gigabytes
	if kind == peer.Real {
		pids := m.target.PIDs()
		// The kernel rejects a lower limit while it cannot free the memory. The next attempt follows soon.
		t.Cleanup(every(200*time.Millisecond, func(time.Time) { _ = limit(memoryBytes + anonOf(pids)) }))
	}
	return m
}

// inside starts processes in the cgroup, because a server reads its memory limit when it starts.
func (m *smallMachine) inside(t *testing.T, start func()) {
	self := []int{os.Getpid()}
	m.memory.add(t, self)
	defer m.memory.remove(t, self)
	start()
}

// reboot kills the server, empties the page cache and starts the server again.
func (m *smallMachine) reboot(t *testing.T) {
	m.target.Kill()
	evict(t, m.target.StoreDir)
	m.inside(t, m.target.Launch)
}

// mountSlowDisk returns the root of a new file system on a throttled loop device.
func mountSlowDisk(t *testing.T) (root string) {
	run := func(name string, args ...string) string {
		out, err := exec.Command(name, args...).CombinedOutput()
		require.NoError(t, err, "%s: %s", name, out)
		return strings.TrimSpace(string(out))
	}
	dir := t.TempDir()
	image, root := filepath.Join(dir, "image"), filepath.Join(dir, "disk")
	run("fallocate", "-l", "12G", image)
	device := run("losetup", "--find", "--show", "--direct-io=on", image)
	t.Cleanup(func() { run("losetup", "-d", device) })
	run("mkfs.ext4", "-q", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0", device)
	run("blockdev", "--setra", strconv.Itoa(2*envInt("WHEELMQ_BENCH_READ_AHEAD_KIB", 128)), device)
	require.NoError(t, os.Mkdir(root, 0o755))
	run("mount", device, root)
	t.Cleanup(func() { run("umount", root) })
	// cgroup v1 charges the kernel's writeback to the root group, so the limits must be there. They apply only to this device.
	number := diskOf(t, root)
	limit := func(bytes, operations int) {
		for name, n := range map[string]int{"read_bps": bytes, "write_bps": bytes, "read_iops": operations, "write_iops": operations} {
			require.NoError(t, os.WriteFile("/sys/fs/cgroup/blkio/blkio.throttle."+name+"_device", fmt.Appendf(nil, "%s %d", number, n), 0))
		}
	}
	t.Cleanup(func() { limit(0, 0) })
	limit(slowDiskBytes, slowDiskReads)
	return root
}

// readBytes returns what processes have read from the disk.
func readBytes(t *testing.T, pids []int) (total int64) {
	for _, pid := range pids {
		total += require.Value(procNumber(pid, "io", "read_bytes"))(t)
	}
	return total
}
