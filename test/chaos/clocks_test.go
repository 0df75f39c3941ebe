package chaos

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/history"
)

// clocks steps the wall clocks of single servers through testdata/wall.go. The machine's clock never changes.
type clocks struct {
	t        *testing.T
	steps    []history.Step
	open     map[*group.Node]int       // index of the step in force
	returned map[*group.Node]time.Time // when the clock last returned to the true time
}

func newClocks(t *testing.T) *clocks {
	return &clocks{t: t, open: make(map[*group.Node]int), returned: make(map[*group.Node]time.Time)}
}

// step sets the distance of a server's wall clock from the true time.
func (c *clocks) step(n *group.Node, by time.Duration) {
	c.t.Helper()
	if testing.Short() {
		return // the ordinary binary has no clock to step
	}
	from := time.Now()
	require.NoError(c.t, storeOffset(filepath.Join(n.Home, "wall-offset"), by))
	if i, ok := c.open[n]; ok {
		c.steps[i].To = time.Now()
		c.returned[n] = c.steps[i].To
		delete(c.open, n)
	}
	if by != 0 {
		c.open[n] = len(c.steps)
		c.steps = append(c.steps, history.Step{From: from, By: by})
	}
}

// awaitSavedClocks waits until each broker has saved its message clock since its wall clock returned to the true time.
// After a reboot no server can tell a step that it has not saved from the time that it was down. The wait keeps that
// case out of the rounds, so the checker need not excuse any delay that was cut short.
func (r *run) awaitSavedClocks() {
	for _, n := range r.allBrokers() {
		returned, ok := r.clocks.returned[n]
		if !ok {
			continue
		}
		r.Await(n.Name+" to save the step of its clock", func() error {
			info, err := os.Stat(filepath.Join(n.Store, "config", "wheelmqClock.json"))
			if err != nil {
				return err
			}
			if info.ModTime().Before(returned) {
				return fmt.Errorf("it last saved at %v, before the step at %v", info.ModTime(), returned)
			}
			return nil
		})
		delete(r.clocks.returned, n)
	}
}

// storeOffset writes through a mapping, so that the server never reads half of a value.
func storeOffset(path string, offset time.Duration) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	mapped, err := syscall.Mmap(int(f.Fd()), 0, 8, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		return err
	}
	(*atomic.Int64)(unsafe.Pointer(&mapped[0])).Store(int64(offset))
	return syscall.Munmap(mapped)
}
