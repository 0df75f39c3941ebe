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
	"github.com/wheelmq/wheelmq/test/ha/lab"
)

// fault disturbs a healthy group and returns when the repair is due. Its name begins with its family.
type fault struct {
	name  string
	bring func(r *run)
}

var kills = []fault{
	{"kill: master", killMaster},
	{"kill: master, restarted at once", func(r *run) { r.kill(r.master) }},
	{"kill: slave", func(r *run) { r.kill(r.slave); r.pause(2 * time.Second) }},
	{"kill: all brokers", func(r *run) { r.kill(r.Brokers...) }},
	{"kill: everything", func(r *run) { r.kill(r.Nodes()...) }},
	{"kill: controller, then master", func(r *run) { r.kill(r.controller); r.hold(); r.kill(r.master) }},
	{"kill: master, then a broker amid the election", func(r *run) {
		r.kill(r.master)
		r.pause(200 * time.Millisecond)
		r.kill(r.slave)
		r.master.Start()
		r.pause(2 * time.Second)
	}},
	{"kill: master, and again while it cuts its log", func(r *run) {
		killAheadOfSlaves(r)
		r.Heal()
		for range 3 {
			r.master.Start()
			r.pause(400 * time.Millisecond)
			r.master.Kill()
		}
	}},
	{"kill: master, which loses its disk", func(r *run) { killMaster(r); r.AwaitInSync(); r.wipe(r.master) }},
	{"kill: master stops in order", func(r *run) { r.master.Stop(); r.holdForSuccessor() }},
	{"kill: master deposed by an operator", func(r *run) { r.Elect(r.slave); r.holdForSuccessor() }},
}

// successions replace a master before its slaves have all that it has inherited.
var successions = []fault{
	{"succession: a slave misses the end, and two masters die", func(r *run) {
		r.Cut(r.otherSlave.Host, r.master.Host, r.slave.Host)
		time.Sleep(time.Second)
		r.kill(r.master)
		r.hold()
		r.kill(r.slave)
		r.returnToOtherSlave()
	}},
	{"succession: the master restarts without its slaves, and dies", func(r *run) {
		r.kill(r.slave, r.otherSlave)
		time.Sleep(time.Second)
		r.kill(r.master)
		r.master.Start()
		r.hold()
		r.hold()
		r.kill(r.master)
		r.otherSlave.Start()
		r.returnToOtherSlave()
	}},
	{"succession: five masters die in a row", func(r *run) {
		for range 5 {
			for _, b := range r.Brokers {
				if _, slave := b.LogEnd(); slave == nil {
					r.master = b
				}
			}
			r.kill(r.master)
			r.pause(time.Second)
			r.master.Start()
			r.pause(time.Second)
		}
	}},
}

// returnToOtherSlave lets the only living broker be elected, and then gives it a slave.
func (r *run) returnToOtherSlave() {
	r.hold()
	r.Heal()
	r.slave.Start()
	r.holdForSuccessor()
}

var freezes = []fault{
	{"freeze: master", freezeMaster},
	{"freeze: master, for about its lease", func(r *run) { r.master.Freeze(); r.hold() }},
	{"freeze: master, which wakes up cut off", func(r *run) {
		freezeMaster(r)
		r.Cut(r.master.Host, r.servers()...)
		r.master.Thaw()
		r.pause(2 * time.Second)
	}},
	{"freeze: slave, then the master dies", func(r *run) {
		r.slave.Freeze()
		r.hold()
		r.kill(r.master)
		r.slave.Thaw()
		r.holdForSuccessor()
	}},
	{"freeze: both slaves", func(r *run) { r.slave.Freeze(); r.otherSlave.Freeze(); r.hold() }},
	{"freeze: controller", func(r *run) { r.controller.Freeze(); r.hold() }},
}

// Clients reach every broker through all partitions.
var partitions = []fault{
	{"partition: master alone", isolateMaster},
	{"partition: master cannot send", func(r *run) { r.Drop(r.master.Host, r.servers()...); r.holdForSuccessor() }},
	{"partition: master cannot receive", func(r *run) {
		for _, h := range r.servers() {
			r.Drop(h, r.master.Host)
		}
		r.holdForSuccessor()
	}},
	{"partition: master from the controllers", func(r *run) {
		r.Cut(r.master.Host, group.Hosts(r.Controllers...)...)
		r.holdForSuccessor()
	}},
	{"partition: master and a slave from the rest", func(r *run) {
		rest := append(group.Hosts(r.Controllers...), r.otherSlave.Host)
		r.Cut(r.master.Host, rest...)
		r.Cut(r.slave.Host, rest...)
		r.hold()
		r.pause(2 * time.Second)
	}},
	{"partition: master from its slaves, then it dies", killAheadOfSlaves},
	{"partition: a slave's reports vanish, then the master dies", func(r *run) {
		r.Drop(r.slave.Host, r.master.Host)
		r.hold()
		killMaster(r)
	}},
	{"partition: random links, one way", func(r *run) {
		for range 2 {
			r.Heal()
			for _, from := range r.Nodes() {
				for _, to := range group.Without(r.Nodes(), from) {
					if r.random.IntN(4) == 0 {
						r.Drop(from.Host, to.Host)
					}
				}
			}
			r.hold()
		}
	}},
}

var fullDisks = []fault{
	{"full disk: master", func(r *run) { r.fill(r.master) }},
	{"full disk: master, which then dies", func(r *run) { r.fill(r.master); killMaster(r) }},
	{"full disk: slave", func(r *run) { r.fill(r.slave); r.pause(2 * time.Second) }},
	{"full disk: both slaves, then the master dies", func(r *run) {
		r.fill(r.slave, r.otherSlave)
		r.kill(r.master)
		r.pause(2 * time.Second)
	}},
	{"full disk: all brokers", func(r *run) { r.fill(r.Brokers...) }},
	{"full disk: controller, and the master dies", func(r *run) { r.controller.Disk.Fill(); r.kill(r.master); r.hold() }},
}

var clockSteps = []fault{
	{"clock step: everywhere", func(r *run) { r.step(r.Nodes()...); r.hold() }},
	{"clock step: master, which then dies", func(r *run) { r.step(r.master); r.pause(2 * time.Second); killMaster(r) }},
	{"clock step: master, as it is cut off", func(r *run) { r.step(r.master); isolateMaster(r) }},
	{"clock step: controller, as the master freezes", func(r *run) { r.step(r.controller); freezeMaster(r) }},
	{"clock step: slaves, then the master dies", func(r *run) {
		r.step(r.slave, r.otherSlave)
		r.pause(2 * time.Second)
		killMaster(r)
	}},
	{"clock step: a new machine with a wrong clock becomes master", func(r *run) {
		r.kill(r.slave)
		r.wipe(r.slave)
		r.step(r.slave)
		r.slave.Start()
		r.AwaitWhole()
		r.Elect(r.slave)
		r.holdForSuccessor()
	}},
}

func killMaster(r *run)    { r.kill(r.master); r.holdForSuccessor() }
func freezeMaster(r *run)  { r.master.Freeze(); r.holdForSuccessor() }
func isolateMaster(r *run) { r.Cut(r.master.Host, r.servers()...); r.holdForSuccessor() }

func killAheadOfSlaves(r *run) {
	r.Cut(r.master.Host, r.slave.Host, r.otherSlave.Host)
	r.pause(2 * time.Second)
	killMaster(r)
}

// servers returns the hosts of all servers but the master.
func (r *run) servers() []*lab.Host { return r.othersThan(r.master) }

// fill fills disks and holds the fault.
func (r *run) fill(nodes ...*group.Node) {
	for _, n := range nodes {
		n.Disk.Fill()
	}
	r.hold()
}

// step steps clocks, each by its own distance.
func (r *run) step(nodes ...*group.Node) {
	distances := []time.Duration{-time.Hour, -5 * time.Second, 5 * time.Second, time.Hour}
	for _, n := range nodes {
		by := distances[r.random.IntN(len(distances))]
		r.t.Logf("    %s by %v", n, by)
		r.clocks.step(n, by)
	}
}

func (r *run) wipe(n *group.Node) {
	require.NoError(r.t, os.RemoveAll(n.Store))
}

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
