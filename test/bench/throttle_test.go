package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// A throttle is a new cgroup below this process's own that slows the reads from one disk.
type throttle struct{ dir string }

// newThrottle slows the disk that holds a directory. Call it before the servers start, so that it outlives them.
func newThrottle(t *testing.T, onDisk string) throttle {
	th, err := makeThrottle(t, diskOf(t, onDisk))
	if err != nil {
		t.Skipf("a slow disk needs root and the cgroup controller blkio or io: %v", err)
	}
	return th
}

func makeThrottle(t *testing.T, disk string) (th throttle, err error) {
	text, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return th, err
	}
	_, own, _ := strings.Cut(string(text), "0::")
	root, limits := "/sys/fs/cgroup", map[string]string{"io.max": fmt.Sprintf("rbps=%d riops=%d", slowDiskBytes, slowDiskReads)}
	if _, path, v1 := strings.Cut(string(text), ":blkio:"); v1 {
		own, root = path, root+"/blkio"
		limits = map[string]string{
			"blkio.throttle.read_bps_device": strconv.Itoa(slowDiskBytes), "blkio.throttle.read_iops_device": strconv.Itoa(slowDiskReads),
		}
	}
	own, _, _ = strings.Cut(own, "\n")
	if th.dir, err = os.MkdirTemp(filepath.Join(root, own), "wheelmq-bench-"); err != nil {
		return th, err
	}
	t.Cleanup(func() { require.NoError(t, os.Remove(th.dir)) })
	for name, limit := range limits {
		if err := os.WriteFile(filepath.Join(th.dir, name), []byte(disk+" "+limit), 0); err != nil {
			return th, err
		}
	}
	return th, nil
}

// diskOf returns major:minor of the whole disk that holds a directory.
func diskOf(t *testing.T, dir string) string {
	var st unix.Stat_t
	require.NoError(t, unix.Stat(dir, &st))
	device := fmt.Sprintf("%d:%d", unix.Major(uint64(st.Dev)), unix.Minor(uint64(st.Dev)))
	if whole, err := os.ReadFile("/sys/dev/block/" + device + "/../dev"); err == nil {
		return strings.TrimSpace(string(whole)) // it was a partition
	}
	return device
}

func (th throttle) add(t *testing.T, pids []int) {
	for _, pid := range pids {
		require.NoError(t, os.WriteFile(filepath.Join(th.dir, "cgroup.procs"), []byte(strconv.Itoa(pid)), 0))
	}
}

// remove returns processes to the cgroup from which they came.
func (th throttle) remove(t *testing.T, pids []int) { throttle{filepath.Dir(th.dir)}.add(t, pids) }

// Linux's numbers, which are the same on all architectures.
const (
	sysPidfdOpen, sysProcessMadvise = 434, 440
	advisePageOut                   = 21
)

// pageOut takes the log and the queues of a running server out of memory. A restart would cool a JVM too.
func pageOut(t *testing.T, target *peer.Target) {
	log := filepath.Join(target.StoreDir, "commitlog")
	for _, dir := range []string{log, filepath.Join(target.StoreDir, "consumequeue")} {
		evict(t, dir) // also writes the changed pages
		for _, pid := range target.PIDs() {
			pageOutMapped(t, pid, dir)
		}
		evict(t, dir)
	}
	cached, size := resident(t, log)
	require.AtMost(t, cached, size/20, "%s: %d of the log's %d bytes stay in memory", target.Kind, cached, size)
}

func pageOutMapped(t *testing.T, pid int, dir string) {
	maps := require.Value(os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid)))(t)
	process, _, errno := unix.Syscall(sysPidfdOpen, uintptr(pid), 0, 0)
	if errno != 0 {
		t.Skipf("pidfd_open: %v", errno)
	}
	defer unix.Close(int(process))
	for line := range strings.Lines(string(maps)) {
		if !strings.Contains(line, dir) {
			continue
		}
		var from, to uintptr
		_, err := fmt.Sscanf(line, "%x-%x", &from, &to)
		require.NoError(t, err)
		vector := [2]uintptr{from, to - from}
		_, _, errno := unix.Syscall6(sysProcessMadvise, process, uintptr(unsafe.Pointer(&vector)), 1, advisePageOut, 0, 0)
		if errno != 0 {
			t.Skipf("taking a server's pages out of memory needs Linux 5.10 and CAP_SYS_NICE: %v", errno)
		}
	}
}
