package broker

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/wheelmq/wheelmq/broker/seed"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/remoting/client"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/backup"
)

// seeding holds both ends of package seed, because a replica may become a master.
type seeding struct {
	master  *seed.Master
	replica *seed.Replica
}

// installSeed puts the files that Seed has staged in place, before the store opens.
func (b *Broker) installSeed() error {
	if b.opts.Memory != nil {
		return nil
	}
	installed, err := backup.InstallSeed(b.opts.Config.StorePathRootDir)
	if err != nil {
		return fmt.Errorf("broker: install the copy of the master's store: %w", err)
	}
	if installed {
		b.opts.Log.Info("installed the copy of the master's store")
	}
	return nil
}

func (b *Broker) assembleSeeding() error {
	o, log := b.opts, b.opts.Log.WithField("part", "seed")
	timeline, _ := o.Clock.(*clock.Timeline)
	b.seeding.master = &seed.Master{
		Store: b.store, Snapshot: b.Snapshot, Timers: b.timer, Clock: timeline, WireClock: o.WireClock, Log: log,
		BrokerName: o.Config.BrokerName, Inherits: o.Member.Inherits, OlderReplica: func() { b.cluster.state.KeepWhole(olderReplicaMs) },
	}
	b.closers = append(b.closers, b.seeding.master.Close)
	b.seeding.replica = &seed.Replica{
		Store: b.store, Timers: b.timer, Dialer: o.PeerDialer, Clock: timeline, WireClock: o.WireClock, Log: log,
		BrokerName: o.Config.BrokerName, BytesPerSecond: o.Config.MaxHATransferByteInSecond,
		CopyUsers: func(ctx context.Context, master *client.Conn) error { return b.syncClient.CopyUsers(ctx, master) },
	}
	if o.Memory == nil {
		b.seeding.replica.Dir = o.Config.StorePathRootDir
		_, err := os.Stat(filepath.Join(o.Config.StorePathRootDir, store.ImportFile))
		b.seeding.master.Imported = err == nil
	}
	if o.Standby && o.Config.SyncFromLastFile && b.store.LogEnd() == 0 {
		log.Warn("syncFromLastFile is true: a promotion of this replica may lose the delayed messages of earlier log files")
	}
	b.add(service{name: "seed", promote: b.seeding.replica.Discard})
	return nil
}

// Seed prepares a standby to follow the log of the master at a remoting address. If staged is true, the broker must be
// reopened first. See seed.Replica.Prepare.
func (b *Broker) Seed(ctx context.Context, masterAddr string) (staged bool, err error) {
	return b.seeding.replica.Prepare(ctx, masterAddr)
}

// Seeding returns the finished and the total bytes of a running Seed, or zeros.
func (b *Broker) Seeding() (done, total int64) { return b.seeding.replica.Progress() }

// FollowClock keeps a standby's message clock on its master's until ctx ends. It must return before Promote.
func (b *Broker) FollowClock(ctx context.Context, masterAddr string) {
	b.seeding.replica.FollowClock(ctx, masterAddr)
}
