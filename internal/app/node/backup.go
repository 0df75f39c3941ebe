package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/bucket/archive"
	"github.com/wheelmq/wheelmq/store/backup"
)

// prepareStore restores an empty store if the configuration asks for that, and puts a restored one above the server that it replaces.
func (n *node) prepareStore(ctx context.Context) error {
	c := n.cfg.Config
	if c.BackupTo == "" || n.cfg.WithoutBroker {
		return nil
	}
	from, err := archive.Open(c)
	if err != nil {
		return err
	}
	n.hasBackup = from.HasLog
	start := archive.Start{
		Restore:  broker.NewRestore(from, c.StorePathRootDir, n.log.WithField("part", "backup")),
		Restores: c.BackupRestore, Elected: c.EnableControllerMode, Slave: c.AsyncLearner || (c.BrokerID > 0 && !c.EnableControllerMode),
		Raise:    func(generation int64, id string) error { return replica.RaiseGeneration(n.storeFS(), generation, id) },
		MarkCopy: func() error { return replica.MarkCopy(n.storeFS()) },
		Step:     func(step string) { n.step.Store(&step) },
	}
	defer n.step.Store(nil)
	return start.Prepare(ctx)
}

// takeBackup captures the store of the running broker.
func (i *Instance) takeBackup() (*backup.Snapshot, error) {
	if i.cfg.WithoutBroker {
		return nil, fmt.Errorf("%w: this server has no broker", control.ErrRefused)
	}
	b := controlled{i}.Broker()
	if b == nil {
		return nil, control.ErrDown
	}
	snapshot, err := b.Snapshot()
	if errors.Is(err, backup.ErrBusy) || errors.Is(err, broker.ErrInMemory) {
		err = fmt.Errorf("%w: %w", control.ErrRefused, err)
	}
	return snapshot, err
}
