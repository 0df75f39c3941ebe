package chaos

import (
	"fmt"
	"time"

	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/lab"
)

// A blow is a fault that can hit any server in any state.
type blow struct {
	name string
	hit  func(r *run, n *group.Node)
}

var blows = []blow{
	{"killed", func(r *run, n *group.Node) { r.kill(n) }},
	{"frozen", func(_ *run, n *group.Node) { n.Freeze() }},
	{"cut off", func(r *run, n *group.Node) { r.Cut(n.Host, r.othersThan(n)...) }},
	{"mute", func(r *run, n *group.Node) { r.Drop(n.Host, r.othersThan(n)...) }},
	{"full", func(_ *run, n *group.Node) { n.Disk.Fill() }},
}

// pairs holds every two blows, on two servers and up to a second apart.
var pairs = func() (faults []fault) {
	for _, first := range blows {
		for _, second := range blows {
			faults = append(faults, fault{fmt.Sprintf("two at once: one %s, one %s", first.name, second.name), func(r *run) {
				victims := []*group.Node{r.master, r.slave, r.otherSlave, r.controller}
				one := victims[r.random.IntN(len(victims))]
				victims = group.Without(append(victims, r.master), one)
				other := victims[r.random.IntN(len(victims))]
				r.t.Logf("    %s and %s", one, other)
				first.hit(r, one)
				r.pause(time.Second)
				second.hit(r, other)
				r.hold()
				r.pause(2 * time.Second)
			}})
		}
	}
	return faults
}()

// othersThan returns the hosts of all servers but one.
func (r *run) othersThan(n *group.Node) []*lab.Host {
	return group.Hosts(group.Without(r.Nodes(), n)...)
}
