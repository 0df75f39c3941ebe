package node

import (
	"errors"
	"fmt"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/store/backup"
)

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
