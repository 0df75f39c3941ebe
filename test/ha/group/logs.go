package group

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// CompareLogs compares the log files of every running broker with the master's, byte for byte, from offset 0 or that of
// ForgetLog to the end of the master's log.
func (g *Group) CompareLogs(master *Node) error {
	end, err := master.LogEnd()
	if err != nil {
		return err
	}
	for start := g.logStart; start < end; start += LogFileSize {
		want, err := master.logFile(start, end)
		if err != nil {
			return err
		}
		for _, b := range Without(g.Brokers, master) {
			if !b.Running() {
				continue
			}
			got, err := b.logFile(start, end)
			if err != nil {
				return err
			}
			if !bytes.Equal(got, want) {
				return fmt.Errorf("the log of %s differs from that of its master %s at offset %d of %d",
					b, master, start+commonPrefix(got, want), end)
			}
		}
	}
	return nil
}

// AwaitEqualLogs waits until CompareLogs succeeds.
func (g *Group) AwaitEqualLogs(master *Node) {
	g.tb.Helper()
	g.Await("equal logs", func() error { return g.CompareLogs(master) })
}

// AwaitWhole waits until the running brokers are in sync and have equal logs. It returns the master.
func (g *Group) AwaitWhole() (master *Node) {
	g.tb.Helper()
	g.Await("a group in sync with equal logs", func() (err error) {
		if master, err = g.InSync(); err != nil {
			return err
		}
		return g.CompareLogs(master)
	})
	return master
}

// ForgetLog tells CompareLogs that retention may have deleted the files before a log offset.
func (g *Group) ForgetLog(before int64) { g.logStart = before }

// LogFiles returns the paths of the broker's log files, oldest first.
func (n *Node) LogFiles() []string {
	n.group.tb.Helper()
	return require.Value(filepath.Glob(filepath.Join(n.Store, "commitlog", "0*")))(n.group.tb)
}

// logFile returns the file that begins at the log offset start, up to the log offset end.
func (n *Node) logFile(start, end int64) ([]byte, error) {
	b, err := os.ReadFile(filepath.Join(n.Store, "commitlog", fmt.Sprintf("%020d", start)))
	return b[:min(int64(len(b)), end-start)], err
}

func commonPrefix(a, b []byte) int64 {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return int64(n)
}
