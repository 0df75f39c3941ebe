package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/health"
)

// Faults of a group with replicas.
const (
	NoMaster    Fault = "no-master"
	NotWritable Fault = "master-not-writable"
)

// masterless reports the groups of which only slaves are registered. That is a fault if no other group has a master.
func (e *examiner) masterless(ctx context.Context, c *admin.Client, others bool) (found bool) {
	groups, _ := c.Registered(ctx) // the same request has just succeeded
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		if groups[name].BrokerAddrs[0] != "" {
			continue
		}
		e.report.WithoutMaster = append(e.report.WithoutMaster, name)
		says := name + " has slaves but no master, so it takes no messages: wheelmq cluster says which broker to start or promote"
		if found = true; others {
			e.report.warn(says)
		} else {
			e.report.fail(NoMaster, says)
		}
	}
	return found
}

// checkReplication repeats what a master says about its group. RocketMQ's brokers do not answer, nor do ours to a user
// without rights on the cluster.
func (e *examiner) checkReplication(ctx context.Context, c *admin.Client, b admin.Broker) {
	status, err := c.ReplicaStatus(ctx, b.Addr)
	if err != nil {
		return
	}
	for _, p := range status.Problems {
		if says := fmt.Sprintf("%s: %s: %s", b.Name, p.What, p.Remedy); p.State == health.Down || !status.Writable {
			e.report.fail(NotWritable, says)
		} else {
			e.report.warn(says)
		}
		e.report.Steps[len(e.report.Steps)-1].Command = p.Command
	}
	if len(status.Problems) == 0 && len(status.Slaves) > 0 {
		e.report.ok(fmt.Sprintf("slaves that follow %s: %d", b.Name, len(status.Slaves)))
	}
}
