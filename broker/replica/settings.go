package replica

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/ha"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// settingsPoll is how often a slave with a full disk asks for the settings of its group.
const settingsPoll = 500 * time.Millisecond

// copySettings asks the master for the settings while the disk takes no records. A setting may be what ends that.
func (f *follower) copySettings(ctx context.Context) {
	var stamp string
	var failure tasks.Failure
	for tasks.Pause(ctx, settingsPoll) {
		if f.broker.Store().Replicable() == nil || needsOperator(f.failure()) {
			stamp = ""
			continue
		}
		_, err := f.examine(ctx)
		if err == nil {
			stamp, err = f.broker.SlaveSync().CopySettings(ctx, f.addr, stamp)
		}
		if failure.Note(err) && ctx.Err() == nil {
			f.m.opts.Log.WithError(err).Warn("this slave is not replicating, and cannot fetch the settings of its group")
		}
	}
}

// CheckCopies refuses a change that makes sends wait for more brokers than the group has.
func (m *Member) CheckCopies(before, after *config.Config) error {
	size, remedy := m.size(after)
	old, now := settings(before, m.view().mode, size), settings(after, m.view().mode, size)
	const text = "%s=%d would stop all sends, because the number of brokers in the group is %d; %s"
	switch {
	case after.MinInSyncReplicas > before.MinInSyncReplicas && now.MinInSyncReplicas > size:
		return fmt.Errorf(text, "minInSyncReplicas", now.MinInSyncReplicas, size, remedy)
	case now.InSyncReplicas > max(old.InSyncReplicas, size):
		return fmt.Errorf(text, "inSyncReplicas", now.InSyncReplicas, size, remedy)
	}
	return nil
}

// size returns the number of brokers in the group, also of those that are away, and says how to raise it.
func (m *Member) size(c *config.Config) (size int, remedy string) {
	if p, ok := m.policy().(*elected); ok {
		return p.verdict.Load().size(), "add brokers first"
	}
	size = int(c.TotalReplicas)
	if p, ok := m.policy().(*manual); ok {
		size = max(size, 1+int(p.mostSlaves.Load()))
	}
	if server := m.view().server; server != nil {
		size = max(size, 1+copiesAmong(server.Status().Replicas))
	}
	return size, "start slaves first, or raise totalReplicas"
}

// DeclareSize makes a master without a controller forget the slaves that have left, so that it expects only totalReplicas.
func (m *Member) DeclareSize() {
	if p, ok := m.policy().(*manual); ok {
		p.mostSlaves.Store(0)
		p.declared.Store(true)
	}
}

// expectedSize is size, unless nobody has stated it. By default, totalReplicas is 1 however many slaves there are.
func (m *Member) expectedSize(c *config.Config) (size int, known bool) {
	size, _ = m.size(c)
	switch p := m.policy().(type) {
	case *elected:
		return size, true
	case *manual:
		return size, c.TotalReplicas > 1 || p.declared.Load()
	}
	return size, false
}

// copiesAmong counts the slaves that are no learners.
func copiesAmong(slaves []ha.Replica) (n int) {
	for _, r := range slaves {
		n += int(oneIf(!r.Learner))
	}
	return n
}

// hasLearner reports whether a learner is connected.
func (m *Member) hasLearner() bool {
	server := m.view().server
	return server != nil && slices.ContainsFunc(server.Status().Replicas, func(r ha.Replica) bool { return r.Learner })
}
