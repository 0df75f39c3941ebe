package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/staleoffsets"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/backup"
	"github.com/wheelmq/wheelmq/store/region"
)

// current returns the running node, or nil during a restart.
func (i *Instance) current() *node {
	i.mu.RLock()
	defer i.mu.RUnlock()
	return i.node
}

// detach removes the running node and returns it. Health reports why until the next one runs.
func (i *Instance) detach(why error) *node {
	i.mu.Lock()
	defer i.mu.Unlock()
	n := i.node
	i.node = nil
	i.starting = nil
	i.down = why
	return n
}

// startNode starts a node on the current store.
func (i *Instance) startNode(ctx context.Context) error {
	i.mu.Lock()
	n := &node{
		cfg: &i.cfg, ports: &i.ports, log: i.log, memory: i.memory, differences: i.differences, faults: i.faults,
		exchanges: i.exchanges, access: i.access, transport: i.transport, rewound: i.rewound.Load(), operate: i.operationServer.Handle,
		diagnose: i.diagnose, restarted: i.restarted.Load(),
		budget: i.budget, stalls: &i.stalls,
	}
	i.starting = n
	i.mu.Unlock()
	if err := n.start(ctx); err != nil {
		err = errors.Join(err, n.close(context.Background()))
		i.detach(err)
		return err
	}
	n.metrics.MustRegister(i.messagesAPI.Collector())
	i.mu.Lock()
	i.node = n
	i.starting = nil
	i.down = nil
	i.mu.Unlock()
	if b := n.slot.last(); b != nil {
		i.control.Began(b)
	}
	return nil
}

// killed is the reason that Kill passes to replace.
const killed = "killed"

// replace stops the running node with end and starts a new one, even if end fails. After a failed start, end receives
// an empty node.
func (i *Instance) replace(ctx context.Context, why string, end func(*node) error) error {
	i.restartMu.Lock()
	defer i.restartMu.Unlock()
	for !i.rewound.Load().Stop() && ctx.Err() == nil {
		tasks.Pause(ctx, time.Millisecond)
	}
	n := i.detach(errors.New(why))
	if n == nil {
		n = new(node)
	}
	if b := n.slot.last(); b != nil && b.VirtualTime() != nil {
		groups := staleoffsets.NewWithClock(b.WireClock())
		b.RememberClients(groups, why == killed)
		i.restarted.Store(groups)
	}
	if b := n.slot.last(); b != nil && i.inMemory() && !i.hadPeers {
		i.hadPeers = b.HasPeers(ctx)
	}
	err := end(n)
	if i.inMemory() {
		collectIfShort(0) // the previous store
	}
	i.rewound.Load().Resume()
	return errors.Join(err, i.startNode(ctx))
}

// closeNode closes n. A store that an injected fault broke is not an error.
func (i *Instance) closeNode(ctx context.Context, n *node) error {
	err := n.close(ctx)
	if i.faults != nil && errors.Is(err, store.ErrBroken) {
		i.log.WithError(err).Warn("the store had failed before the restart")
		return nil
	}
	return err
}

// Restart stops the server as SIGTERM would and starts it again on the same ports and store.
func (i *Instance) Restart(ctx context.Context) error {
	return i.replace(ctx, "restarting", func(n *node) error { return i.closeNode(ctx, n) })
}

// Kill simulates a crash and starts the server again on the same ports.
func (i *Instance) Kill(ctx context.Context) error {
	if err := i.roomToCopy(i.currentMemory(), restartPercent); err != nil {
		return fmt.Errorf("kill: %w", err)
	}
	return i.replace(ctx, killed, func(n *node) error {
		n.abortConnections()
		if !i.inMemory() {
			if b := n.slot.last(); b != nil {
				b.Kill()
			}
			return n.close(ctx)
		}
		left, err := i.cutPower(n)
		// The closing services write to the discarded memory.
		if err := n.close(ctx); err != nil {
			i.log.WithError(err).Debug("cannot close the killed node")
		}
		i.setMemory(left)
		return err
	})
}

// cutPower returns what a power loss leaves of a store in memory. Such a store has no boot ID that would reveal the loss.
func (i *Instance) cutPower(n *node) (*region.Memory, error) {
	b := n.slot.last()
	if b == nil {
		return i.memory.Crash(), nil
	}
	flushed := b.Store().FlushedOffset()
	left := i.memory.Crash()
	if flushed == b.Store().LogEnd() {
		return left, nil
	}
	return left, backup.MarkRestored(left.WriteFile, flushed)
}

type controlled struct{ *Instance }

// Broker implements control.Server.
func (c controlled) Broker() (b *broker.Broker) {
	if n := c.current(); n != nil {
		n.slot.use(func(run *brokerRun) { b = run.broker })
	}
	return b
}

// rewind replaces the store with m and records the offsets that the clients of n still hold.
func (i *Instance) rewind(n *node, m *region.Memory) {
	i.setMemory(m)
	remembered := staleoffsets.New()
	if b := n.slot.last(); b != nil {
		remembered = staleoffsets.NewWithClock(b.WireClock())
		if i.hadPeers {
			remembered.RejoinByQueue()
		}
		// The proxy closes before the broker, which therefore did not see its consumers at the stop.
		remembered.Expect(i.restarted.Load().Returning(), nil)
		b.Remember(remembered)
	}
	i.rewound.Store(remembered)
	i.restarted.Store(nil) // remembered has the groups too
}

var errNotInMemory = fmt.Errorf("%w: only with a store in memory", control.ErrRefused)

// Reset restarts the server on the same ports with an empty store.
func (i *Instance) Reset(ctx context.Context) error {
	if !i.inMemory() {
		return fmt.Errorf("reset: %w", errNotInMemory)
	}
	return i.replace(ctx, "resetting", func(n *node) error {
		// A fault rule could block the close.
		i.faults.Clear()
		err := i.closeNode(ctx, n)
		i.differences.Reset()
		i.control.Forget()
		i.exchanges.Clear()
		i.rewind(n, newMemory())
		return err
	})
}

// Snapshot saves messages, offsets and the virtual time under a name.
func (i *Instance) Snapshot(_ context.Context, name string) error {
	if !i.inMemory() {
		return fmt.Errorf("snapshot: %w", errNotInMemory)
	}
	i.restartMu.Lock()
	defer i.restartMu.Unlock()
	n := i.current()
	if n == nil {
		return fmt.Errorf("snapshot: %w", control.ErrDown)
	}
	if b := n.slot.last(); b != nil {
		if err := b.Save(); err != nil {
			return fmt.Errorf("snapshot: %w", err)
		}
	}
	if err := i.roomToCopy(i.currentMemory(), snapshotPercent); err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	collect.Put(&i.snapshots, name, i.memory.Crash())
	return nil
}

// Snapshots returns the sorted names of the snapshots.
func (i *Instance) Snapshots() []string {
	i.mu.RLock()
	defer i.mu.RUnlock()
	return slices.Sorted(maps.Keys(i.snapshots))
}

// Restore restarts the server on the same ports from a snapshot, which can be restored again.
func (i *Instance) Restore(ctx context.Context, name string) error {
	i.mu.RLock()
	kept := i.snapshots[name]
	i.mu.RUnlock()
	if kept == nil {
		return fmt.Errorf("snapshot %q: %w", name, control.ErrNotFound)
	}
	if err := i.roomToCopy(kept, restartPercent); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	return i.replace(ctx, "restoring", func(n *node) error {
		err := i.closeNode(ctx, n)
		i.rewind(n, kept.Crash())
		return err
	})
}
