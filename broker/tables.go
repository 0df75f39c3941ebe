package broker

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/plural"
)

// tables returns the config directory in which the services save their tables.
func (b *Broker) tables() persist.Dir {
	if b.opts.Memory != nil {
		return persist.In(b.opts.Memory, "config", b.noticeBackup)
	}
	return killableDir{persist.At(filepath.Join(b.opts.Config.StorePathRootDir, "config"), b.noticeBackup), b}
}

// backups lists the tables that were read from their .bak and may lack their last changes.
type backups struct {
	mu     sync.Mutex // guards the fields below
	names  []string
	topics []string // recreated from their queues
}

// noticeBackup is a persist.Notice.
func (b *Broker) noticeBackup(name string, why error) {
	b.opts.Log.WithError(why).WithField("file", "config/"+name).
		Error("cannot read a table, using its .bak; its last changes may be lost")
	b.backups.mu.Lock()
	defer b.backups.mu.Unlock()
	b.backups.names = append(b.backups.names, name)
}

// restoreTables rewrites the tables that were read from their .bak, since some are otherwise saved only on a change.
// It needs the store's lock. After a failure the next start reads the .bak again.
func (b *Broker) restoreTables() {
	b.backups.mu.Lock()
	defer b.backups.mu.Unlock()
	tables := b.tables()
	for _, name := range b.backups.names {
		if err := tables.Restore(name); err != nil {
			b.opts.Log.WithError(err).WithField("file", "config/"+name).Warn("cannot restore a table from its .bak")
		}
	}
}

// checkTables is degraded until a start reads all tables without a fallback, and while snapshots fail.
func (b *Broker) checkTables() health.Result {
	b.backups.mu.Lock()
	defer b.backups.mu.Unlock()
	var reasons []string
	if names := b.backups.names; len(names) > 0 {
		reasons = append(reasons, strings.Join(names, ", ")+
			" in config/ could not be read when the server started: the .bak is used, the last changes may be lost, see the log")
	}
	if topics := b.backups.topics; len(topics) > 0 {
		reasons = append(reasons, fmt.Sprintf("%s missing from topics.json and recreated from the "+
			"queues, with default permissions: %s",
			plural.Count(len(topics), "topic was|topics were"), strings.Join(topics[:min(len(topics), maxTopicsInReason)], ", ")))
	}
	if err := b.changes.Err(); err != nil {
		reasons = append(reasons, err.Error())
	}
	if len(reasons) == 0 {
		return health.Result{State: health.Up}
	}
	return health.Result{State: health.Degraded, Reason: strings.Join(reasons, "; ")}
}

// maxTopicsInReason limits the topics named by the health check. The log names all.
const maxTopicsInReason = 5
