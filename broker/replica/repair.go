package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
)

// Replicated reports whether the broker belongs to a group, now or before its last stop. It does not block.
func (m *Member) Replicated() bool { return m.view().mode != Alone }

// Copies returns the addresses of the brokers whose logs are known to equal this one's: the connected master, or the
// connected WheelMQ slaves.
func (m *Member) Copies(ctx context.Context) []string {
	own := m.Status()
	if own.Upstream != nil && own.Upstream.Connected {
		return []string{own.MasterAddress}
	}
	if len(own.Slaves) == 0 {
		return nil
	}
	known := m.registered(ctx)
	if saved, err := loadRole(m.opts.FS, m.opts.Config.BrokerID); err == nil {
		maps.Copy(known, saved.Peers)
	}
	delete(known, own.Address)
	var slaves []string
	for _, p := range tasks.Map(slices.Sorted(maps.Keys(known)), func(addr string) peer { return m.peers.examine(ctx, addr) }) {
		if p.err == nil && p.follows(&own) {
			slaves = append(slaves, p.addr)
		}
	}
	return slaves
}

// follows reports whether a peer is copying a master's log.
func (p *peer) follows(master *Status) bool {
	if p.Upstream == nil || !p.Upstream.Connected || p.BrokerName != master.BrokerName {
		return false
	}
	return p.MasterAddress == master.Address || (p.LogID == master.LogID && p.Epoch == master.Epoch)
}

// FetchRecord returns the record at a log offset from the first of some brokers that has it.
func (m *Member) FetchRecord(ctx context.Context, addrs []string, offset int64) ([]byte, error) {
	var failures []error
	for _, addr := range addrs {
		reply, err := m.peers.call(ctx, addr, remoting.ViewMessageByID, rpc.Ext(&remoting.ViewMessageRequest{Offset: offset}))
		if err == nil {
			return reply.Body, nil
		}
		failures = append(failures, fmt.Errorf("%s: %w", addr, err))
	}
	return nil, errors.Join(failures...)
}
