package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// clockTick is the unit of utime and stime in /proc/<pid>/stat on Linux.
const clockTick = 10 * time.Millisecond

// The fields of /proc/<pid>/stat behind the command's name, from 0.
const (
	minorFaultsField = 7
	majorFaultsField = 9
	userField        = 11
	systemField      = 12
)

// cpuTime is the user and system time that the processes have used.
func cpuTime(tb testing.TB, pids []int) (total time.Duration) {
	for _, pid := range pids {
		// This is the clock of clock_getcpuclockid(3). The ticks of /proc are too coarse for a short round.
		var used unix.Timespec
		require.NoError(tb, unix.ClockGettime(int32(^pid<<3|2), &used))
		total += time.Duration(used.Nano())
	}
	return total
}

// threadTimes is the user and system time of the threads of the processes, by the first 15
// characters of their names. It counts no thread that has ended.
func threadTimes(tb testing.TB, pids []int) map[string]time.Duration {
	times := make(map[string]time.Duration)
	for _, pid := range pids {
		threads := require.Value(filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)))(tb)
		for _, thread := range threads {
			name, err := os.ReadFile(filepath.Join(thread, "comm"))
			if err != nil {
				continue // it ended meanwhile
			}
			ticks := statFile(tb, filepath.Join(thread, "stat"), userField, systemField)
			times[strings.TrimSpace(string(name))] += time.Duration(ticks) * clockTick
		}
	}
	return times
}

// runWhenIdle gives every thread of a process the lowest scheduling class. Later threads inherit it.
func runWhenIdle(tb testing.TB, pid int) {
	out, err := exec.Command("chrt", "--all-tasks", "--idle", "--pid", "0", strconv.Itoa(pid)).CombinedOutput()
	require.NoError(tb, err, "chrt: %v: %s", err, out)
}

// statFile is the sum of fields of a file of this form.
func statFile(tb testing.TB, name string, wanted ...int) (total int64) {
	stat := require.Value(os.ReadFile(name))(tb)
	// The command name, in parentheses, may hold blanks.
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	for _, i := range wanted {
		n := require.Value(strconv.ParseInt(fields[i], 10, 64))(tb)
		total += n
	}
	return total
}

// writtenBytes is what the processes had written to disk, bytes: pages of mapped files that became
// dirty count as well as write(2).
func writtenBytes(tb testing.TB, pids []int) int64 {
	return lists.Sum(pids, func(pid int) int64 { return require.Value(procNumber(pid, "io", "write_bytes"))(tb) })
}

// procNumber reads the line "name: number" of a file in /proc/<pid>.
func procNumber(pid int, file, name string) (n int64, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	if err == nil {
		_, rest, _ := strings.Cut(string(text), "\n"+name+":")
		_, err = fmt.Sscan(rest, &n)
	}
	return n, err
}

// rssAnon is the anonymous memory of the processes, bytes: what mapped files use of the
// page cache is not the server's memory.
func rssAnon(tb testing.TB, pids []int) int64 {
	tb.Helper()
	total := anonOf(pids)
	require.NotEqual(tb, total, 0, "processes %v have no RssAnon", pids)
	return total
}

// peakMemory notes the highest RssAnon of a server.
type peakMemory struct {
	max atomic.Int64 // bytes
	end func()       // may be called again
}

func watchMemory(target *peer.Target) *peakMemory { return watchMemoryOf(target.PIDs()) }

func watchMemoryOf(pids []int) *peakMemory {
	p := new(peakMemory)
	p.end = every(200*time.Millisecond, func(time.Time) { p.max.Store(max(p.max.Load(), anonOf(pids))) })
	return p
}

// anonOf is the anonymous memory of processes, bytes; one that has ended has none.
func anonOf(pids []int) (total int64) {
	for _, pid := range pids {
		if kib, err := procNumber(pid, "status", "RssAnon"); err == nil {
			total += kib << 10
		}
	}
	return total
}

func mib(bytes int64) float64 { return float64(bytes) / (1 << 20) }

// watchCores returns a function that reports how many cores the processes have used on average since this call.
func watchCores(tb testing.TB, pids ...int) func() float64 {
	began, before := time.Now(), cpuTime(tb, pids)
	return func() float64 { return (cpuTime(tb, pids) - before).Seconds() / time.Since(began).Seconds() }
}

// hostPause is the stolen time that can decide the p99 of a few seconds.
const hostPause = 40 * time.Millisecond

// stolenTime returns how long the host has kept this virtual machine's processors waiting.
func stolenTime(tb testing.TB) time.Duration {
	const stealField, tick = 8, 10 * time.Millisecond
	fields := strings.Fields(string(require.Value(os.ReadFile("/proc/stat"))(tb)))
	return time.Duration(require.Value(strconv.Atoi(fields[stealField]))(tb)) * tick
}

// awaitQuietHost waits up to a minute for the host's pauses to end. After a process has freed much memory, Linux returns it to the
// host in steps that are two seconds apart, and each step can pause the whole machine.
func awaitQuietHost(tb testing.TB) {
	for range 20 {
		before := stolenTime(tb)
		time.Sleep(3 * time.Second)
		if stolenTime(tb)-before < hostPause {
			return
		}
	}
}
