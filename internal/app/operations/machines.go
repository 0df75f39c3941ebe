package operations

import (
	"context"
	"slices"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/buildinfo"
	"github.com/wheelmq/wheelmq/store/region"
)

// A Machine is what one broker, master or slave, says of its program and its disk.
type Machine struct {
	Name, Addr, Version, Role string
	UptimeMs                  int64
	Disk                      region.Space
	Failure                   string // of the disk or, without a Version, of the broker
}

var askMachine = Define("machine", func(_ context.Context, t Target, _ None) (m Machine, err error) {
	m = Machine{Version: buildinfo.Read().Version, Role: string(t.Broker.Member().Status().Role), UptimeMs: t.Broker.UptimeMs()}
	if m.Disk, err = t.Broker.Store().LogSpace(); err != nil {
		m.Failure = err.Error()
	}
	return m, nil
})

// Machines asks every broker of the cluster. A broker that fails has a row too.
func (c *Cluster) Machines(ctx context.Context) ([]Machine, error) {
	groups, err := c.choose(ctx, new(View), "")
	var members []*Member
	for _, g := range groups {
		if own := c.ownMember(ctx, g.Name); own != nil {
			status, _ := c.Own.Control.Replication() // askMachine reports a broker that has just closed
			own.Addr = status.Address
			members = append(members, own)
		}
		for _, addr := range g.Addrs {
			if !slices.ContainsFunc(members, func(m *Member) bool { return m.Addr == addr }) {
				members = append(members, &Member{Name: g.Name, Addr: addr, cluster: c})
			}
		}
	}
	machines := make([]Machine, len(members))
	tasks.Each(members, func(i int, m *Member) {
		machine, err := askMachine.On(ctx, m, None{})
		if err != nil {
			machine.Failure = err.Error()
		}
		machine.Name, machine.Addr = m.Name, m.Addr
		machines[i] = machine
	})
	return machines, err
}
