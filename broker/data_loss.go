package broker

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/backup"
)

func (b *Broker) markRestored() error {
	return backup.MarkRestored(b.store.WriteFile, b.store.LogEnd())
}

// guardRestored passes the mark of a restore on to the offset table, which saves it.
func (b *Broker) guardRestored() error {
	text, err := b.store.FS().ReadFile(backup.RestoredFile)
	if errors.Is(err, fs.ErrNotExist) || b.opts.restoring {
		return nil
	}
	var mark backup.RestoredMark
	if err = cmp.Or(err, json.Unmarshal(text, &mark)); err != nil {
		return fmt.Errorf("broker: read %s: %w: remove the file, and restart the consumers", backup.RestoredFile, err)
	}
	b.offsets.Rewind(min(mark.LogEnd, b.store.LogEnd()), "the store was restored")
	err = b.offsets.Save()
	if err == nil {
		err = b.store.FS().Remove(backup.RestoredFile)
	}
	if err != nil {
		b.opts.Log.WithError(err).Warn("cannot remove " + backup.RestoredFile + "; after the next start, consumers may receive duplicates")
	}
	return nil
}

// GuardOffsets protects running consumers before a promotion that may give up records of the last master.
func (b *Broker) GuardOffsets() {
	b.offsets.Rewind(b.store.LogEnd(), "this broker was promoted and may be missing records from the previous master")
}

// lastRunCrashed must be called before the store is opened.
func (b *Broker) lastRunCrashed() bool {
	if b.opts.Memory != nil || b.opts.restoring {
		return false
	}
	_, err := os.Stat(filepath.Join(b.opts.Config.StorePathRootDir, store.AbortFile))
	return err == nil
}

// boot returns offset.Options.Boot. With SYNC_FLUSH, a power loss takes nothing that a client has seen.
func (b *Broker) boot() string {
	if b.opts.Memory != nil || b.opts.Config.SyncFlush() {
		return ""
	}
	return b.opts.Boot
}

// queueOffsetAt runs on the event loop. The ends of the log need no read; any other offset searches the queue.
func (b *Broker) queueOffsetAt(topic string, queueID int32, logOffset int64) int64 {
	switch q := b.store.Queue([]byte(topic), queueID); {
	case q == nil:
		return 0
	case logOffset == 0:
		return q.Min()
	case logOffset >= b.store.LogEnd():
		return q.Max()
	default:
		return q.Search(logOffset)
	}
}

// isPushGroup goes by the saved subscriptions until a heartbeat arrives: only push consumers subscribe to their retry topic.
func (b *Broker) isPushGroup(group string) bool {
	if online := b.clients.Group([]byte(group)); online != nil {
		return online.ConsumeType == client.ConsumePassively && !online.Broadcast() // which keeps its own offsets
	}
	return b.clients.Remembered([]byte(group), []byte(message.PrefixRetry+group)) != nil
}

func (b *Broker) isPullGroup(group string) bool {
	online := b.clients.Group([]byte(group))
	return online != nil && (online.ConsumeType == client.ConsumeActively || online.Broadcast())
}

// flushRetries makes the stored retries durable. A consumer commits past a failed message as soon as its retry is
// acknowledged, so a power loss must not keep that offset and lose the retry.
func (b *Broker) flushRetries() error {
	if b.appender == nil || b.appender.RetriesEnd() <= b.store.FlushedOffset() {
		return nil
	}
	if err := b.store.Flush(); err != nil {
		return fmt.Errorf("broker: flush retries: %w", err)
	}
	return nil
}
