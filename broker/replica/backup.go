package replica

import (
	"context"
	"time"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/store/region"
)

// backupTimeout is how long a silent bucket holds up one step of a group without a master.
const backupTimeout = 10 * time.Second

// BackupID returns the random name that lets a promoted slave continue its master's backup. A slave learns the name by
// following, and no backup has roleFile, so a group that was made from a backup has another.
func (m *Member) BackupID() string { return m.view().backupID }

func (m *Member) setBackupID(id string) {
	if id != m.saved.BackupID {
		m.saved.BackupID, m.unsaved = id, true
		m.update(func(v *view) { v.backupID = id })
	}
}

// MarkCopy notes in a closed store that it was restored while the master of its backup ran.
func MarkCopy(tree region.FS) error { return (&savedRole{Copy: true}).writeTo(tree) }

func (m *Member) forgetCopy() {
	if m.saved.Copy {
		m.saved.Copy, m.unsaved = false, true
	}
}

// holdBack keeps two kinds of elected store from leading beside a backup. An empty one would lose its messages to the
// restored store, and a copy with controllers of its own would serve beside the running group.
func (p *elected) holdBack(ctx context.Context, v *view, now *verdict) (held bool, err error) {
	empty := v.epochs.Last() == 0 && p.latest == 0 && v.logEnd() == 0
	if p.m.opts.HasBackup == nil || p.outsiders.found.Load() != nil || (!empty && !p.m.saved.Copy) {
		return false, nil
	}
	if empty {
		if r := p.otherStore(ctx, v, now); r != nil {
			return true, p.appoint(ctx, r.BrokerID, r.BrokerAddress, true)
		}
	}
	if err := p.checkNoBackup(ctx); err != nil {
		return true, err
	}
	p.m.forgetCopy()
	err = p.m.flush() // or the next start would meet this broker's own backup
	return err != nil, err
}

func (p *elected) checkNoBackup(ctx context.Context) (err error) {
	if !p.hasBackup {
		ctx, cancel := context.WithTimeout(ctx, backupTimeout)
		defer cancel()
		p.hasBackup, err = p.m.opts.HasBackup(ctx)
	}
	switch {
	case err != nil:
		return failure(health.Down, "fix the bucket or its settings",
			"this broker was elected with a new store, and cannot tell whether backupTo holds its group's messages: %v", err)
	case !p.hasBackup:
		return nil
	case p.m.saved.Copy:
		return failure(health.Down, "give all brokers of this copy a new prefix; to replace that group, stop it and restore again",
			"this broker was elected, but was restored while another master was writing to backupTo")
	}
	return failure(health.Down, "give a new cluster a new prefix; if the group is lost at every site, restore one of its brokers",
		"this broker was elected with an empty store, but backupTo holds messages of its group")
}
