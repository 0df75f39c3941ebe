package chaos

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/history"
)

// clocks steps the wall clocks of single servers through testdata/wall.go. The machine's clock never changes.
type clocks struct {
	t     *testing.T
	steps []history.Step
	open  map[*group.Node]int // index of the step in force
}

func newClocks(t *testing.T) *clocks { return &clocks{t: t, open: make(map[*group.Node]int)} }

// step sets the distance of a server's wall clock from the true time.
func (c *clocks) step(n *group.Node, by time.Duration) {
	c.t.Helper()
	from := time.Now()
	if err := storeOffset(filepath.Join(n.Home, "wall-offset"), by); err != nil {
		c.t.Fatal(err)
	}
	if i, ok := c.open[n]; ok {
		c.steps[i].To = time.Now()
		delete(c.open, n)
	}
	if by != 0 {
		c.open[n] = len(c.steps)
		c.steps = append(c.steps, history.Step{From: from, By: by})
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
