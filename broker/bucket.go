package broker

import (
	"context"
	"errors"

	"github.com/wheelmq/wheelmq/auth/users"
	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/broker/slavesync"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/bucket/archive"
	"github.com/wheelmq/wheelmq/internal/model/finding"
)

// The size of a backup's objects follows the memory for clients, within these bounds.
const minObjectSize, maxObjectSize, objectsInBudget = 1 << 20, 8 << 20, 8

// assembleBackup creates the continuous backup. Its row is the last, so that it closes while the other services still run.
func (b *Broker) assembleBackup() error {
	o, c := b.opts, b.opts.Config
	if c.BackupTo == "" {
		b.add(service{name: "backup", promote: func() error { return nil }})
		return nil
	}
	to, err := archive.Open(c)
	if err != nil {
		return err
	}
	objectSize := int64(maxObjectSize)
	if o.Budget != nil {
		objectSize = min(max(o.Budget.Size()/objectsInBudget, minObjectSize), maxObjectSize)
	}
	u, err := archive.NewUploader(archive.Options{
		Archive: to, Store: b.store, Origin: archive.Origin{Settings: settingsOf(b.configured), Virtual: b.virtual != nil},
		Role: b.backupRole(), Snapshot: b.snapshot,
		NewFeed:    func() func(bool) (archive.Round, error) { return b.syncServer.Feed(usersPart(b.directory)) },
		IntervalMs: c.BackupIntervalMs, RewindMs: c.Rewind().Milliseconds(), KeepMs: c.Keep().Milliseconds(), ObjectSize: int(objectSize),
		Clock: o.Clock, WireClock: o.WireClock, Log: o.Log.WithField("part", "backup"),
	})
	if err != nil {
		return err
	}
	b.uploader = u
	o.Health.Register("backup", u.Health)
	row := service{name: "backup", start: u.StandBy, close: b.closeBackup, pin: u.Pin, findings: b.backupFindings, promote: func() error {
		u.Start()
		return u.Register(o.Metrics)
	}}
	if !o.Standby {
		row.start = u.Start
		err = errors.Join(u.Check(), u.Register(o.Metrics))
	}
	b.add(row)
	return err
}

func (b *Broker) backupFindings() []finding.Finding {
	found := b.uploader.Findings()
	if d := b.directory(); d == nil || d.Len() == 0 || b.opts.Config.BackupKeyFile != "" || b.Standby() {
		return found
	}
	return append(found, finding.BackupUnencrypted.Found("the backup is not encrypted, and holds the users' passwords",
		"set backupKeyFile, give backupTo a new prefix, and restart the server"))
}

func (b *Broker) closeBackup() error {
	if b.killed.Load() || b.Standby() || !b.backupRole().Leads() { // a successor uploads the rest, and may wait for this broker
		b.uploader.Abort()
		return nil
	}
	// The services report what they cannot append when they close.
	_, _ = b.halves.Save(), b.lightOffsets.Save()
	b.uploader.Close()
	return nil
}

// SyncBackup waits until a restore from backupTo would have all that the broker has acknowledged. It does nothing on a slave.
// Progress that is larger than 100 kB, such as the offsets of a thousand groups, may be up to ten seconds older.
func (b *Broker) SyncBackup(ctx context.Context) error {
	if b.uploader == nil {
		return errors.New("broker: backupTo is not set")
	}
	if !b.Standby() {
		if err := errors.Join(b.halves.Save(), b.lightOffsets.Save()); err != nil {
			return err
		}
	}
	return b.uploader.Sync(ctx)
}

// settingsOf returns the configured keys that a restore needs to read the store as its master does.
func settingsOf(c *config.Config) map[string]string {
	settings, entries := make(map[string]string), c.Entries()
	for i, k := range config.Keys() {
		if e := entries[i]; e.Value != k.Default && !k.Secret && !k.Local {
			settings[e.Key] = e.Value
		}
	}
	return settings
}

// backupRole implements archive.Role.
type backupRole struct {
	*replica.Member
	started func() bool // may be nil
}

func (b *Broker) backupRole() backupRole { return backupRole{b.opts.Member, b.opts.Started} }

func (r backupRole) Epoch() int64 { return r.Registration().Epoch }

func (r backupRole) Follows() bool { return new(r.Status()).Follows() }

func (r backupRole) Leads() bool {
	_, slave := r.Master()
	return !slave && (r.started == nil || r.started())
}

// usersPart carries the users, whose records in the log only a broker with the group's password can read.
func usersPart(directory func() *users.Directory) slavesync.Part {
	return slavesync.Part{
		Name: "users",
		Export: func() ([]byte, error) {
			if d := directory(); d != nil {
				return d.ExportAll()
			}
			return nil, nil
		},
		Import: func(body []byte) error { return directory().ImportAll(body) },
	}
}
