package broker

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/text/plural"
)

// tables returns the config directory in which the services save their tables.
func (b *Broker) tables() persist.Dir {
	if b.opts.Memory != nil {
		return listedDir{persist.In(b.opts.Memory, "config", b.noticeFallback), b.files}
	}
	dir := persist.At(filepath.Join(b.opts.Config.StorePathRootDir, "config"), b.noticeFallback)
	return killableDir{listedDir{dir, b.files}, b}
}

// fallbacks lists the tables that were read from their .bak and may lack their last changes.
type fallbacks struct {
	mu     sync.Mutex // guards the fields below
	names  []string
	topics []string // recreated from their queues
}

// noticeFallback is a persist.Notice.
func (b *Broker) noticeFallback(name string, why error) {
	b.opts.Log.WithError(why).WithField("file", "config/"+name).
		Error("cannot read a table, using its .bak; its last changes may be lost")
	b.fallbacks.mu.Lock()
	defer b.fallbacks.mu.Unlock()
	b.fallbacks.names = append(b.fallbacks.names, name)
}

// restoreTables rewrites the tables that were read from their .bak, since some are otherwise saved only on a change.
// It needs the store's lock. After a failure the next start reads the .bak again.
func (b *Broker) restoreTables() {
	b.fallbacks.mu.Lock()
	defer b.fallbacks.mu.Unlock()
	tables := b.tables()
	for _, name := range b.fallbacks.names {
		if err := tables.Restore(name); err != nil {
			b.opts.Log.WithError(err).WithField("file", "config/"+name).Warn("cannot restore a table from its .bak")
		}
	}
}

// checkTables is degraded until a start finds all files whole, while retention is in doubt, and while snapshots fail.
func (b *Broker) checkTables() health.Result {
	b.fallbacks.mu.Lock()
	defer b.fallbacks.mu.Unlock()
	reasons := b.files.Reasons()
	if names := b.fallbacks.names; len(names) > 0 {
		reasons = append(reasons, strings.Join(names, ", ")+
			" in config/ could not be read when the server started: the .bak is used, the last changes may be lost, see the log")
	}
	if topics := b.fallbacks.topics; len(topics) > 0 {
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
