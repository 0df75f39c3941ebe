package timer

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/store"
)

const (
	// saveMs is the default interval between checkpoints while the state changes.
	saveMs = 3000
	// maxSearch bounds the start-up scan for copies: after this many bytes of other traffic, an unchanged checkpoint
	// is saved again.
	maxSearch = 256 << 20
	// A checkpoint waits up to flushWaitMs for the store's own flush, checking every flushPollMs.
	flushWaitMs = 1000
	flushPollMs = 20
)

var errNotFlushed = errors.New("timer: the log is not durable up to the checkpoint")

// saver writes checkpoints. Its methods are called without the lock.
//
// The checkpoint on disk must always be enough to resume from. It refers only to durable data, and nothing that it refers to is
// deleted while it is the latest one. A save therefore has these steps:
//
//  1. Take a snapshot of the state under the lock, with the log's end at that moment.
//  2. Wait until the log is durable up to there. The snapshot omits delivered messages, so their copies must not be lost.
//  3. For a periodic save, wait until the replicas have that log too, because a failover may truncate it.
//  4. Sync the timer files and the table of names.
//  5. Replace the checkpoint atomically.
//  6. Only now delete the obsolete timer files, and release the part of the log that the previous checkpoint pinned.
//
// Saving after every delivery would make recovery trivial, but would put several syncs between two due times. Instead, recovery
// finds the deliveries since the checkpoint in the log (see findDelivered).
type saver struct {
	*env
	enqueuer  *enqueuer
	handover  *handover
	pin       *pin
	names     *names
	delivered *atomic.Int64

	started bool // the service has been started

	saveMu sync.Mutex // serialises saves, and guards the four fields below
	// last is set by Close. listed means that the checkpoint on disk lists the names and needs no table.
	last, listed bool
	endedBelow   [2]int64 // the seconds of each timeline that endLeftovers has searched
	savedRecalls int64    // the version of the recalls on disk

	mu      sync.Mutex // guards version, logEnd and failed
	version int64      // of the state at the last save
	logEnd  int64      // of the last save
	failed  error      // of the last save

	saves   int64 // since the start; this and the fields below are guarded by state.mu
	savedAt int64 // time of the last save
	reached int64 // latest second that may have had deliveries
	rates   rates
}

func (sv *saver) run() {
	for sv.sleep(sv.opts.SaveMs, nil) {
		sv.names.checkTable()
		if sv.dirty() {
			_ = sv.save(true) // save logs the error, and the next round retries
		}
	}
}

// dirty reports whether a checkpoint is needed. It also samples the rates.
func (sv *saver) dirty() bool {
	sv.state.mu.Lock()
	version := sv.state.version
	sv.rates.update(sv.opts.WireClock.NowMillis(), sv.state.queueOffset, sv.delivered.Load())
	sv.state.mu.Unlock()
	sv.mu.Lock()
	defer sv.mu.Unlock()
	return version != sv.version || sv.failed != nil || sv.names.table.Load().rows.Changed() ||
		sv.store.MaxCommitLogOffset()-sv.logEnd > maxSearch
}

// save writes a checkpoint. With canWait it gives the store time to run its own flush. A failure is logged once and shown in
// health until a save succeeds.
func (sv *saver) save(canWait bool) error {
	sv.saveMu.Lock()
	defer sv.saveMu.Unlock()
	if sv.handover.incomplete() || sv.rebuilding() || sv.names.failure() != nil {
		return nil // the next start begins again
	}
	err := sv.write(canWait)
	sv.mu.Lock()
	was := sv.failed
	sv.failed = err
	sv.mu.Unlock()
	if err != nil && was == nil {
		sv.log.WithError(err).Error("cannot save the timer checkpoint; crash recovery will take longer")
	} else if err == nil && was != nil {
		sv.log.Info("saved the timer checkpoint after earlier failures")
	}
	return err
}

// rebuilding reports whether the far files may hold entries that the replay has not reached. A start from a checkpoint
// would add them again.
func (sv *saver) rebuilding() bool {
	sv.state.mu.Lock()
	defer sv.state.mu.Unlock()
	sv.enqueuer.rebuilt = sv.enqueuer.rebuilt && sv.enqueuer.replaying()
	return sv.enqueuer.rebuilt
}

// confirmed waits briefly until the replicas that the store waits for have the log up to end. The next master may truncate
// the rest, and a checkpoint beyond the truncation point forces a rebuild.
func (sv *saver) confirmed(end int64) bool {
	return sv.store.AwaitPublishedWithin(sv.loop.Context(), end, flushWaitMs) == nil && !sv.store.Unconfirmed()
}

// await waits up to flushWaitMs for a condition.
func (sv *saver) await(met func() bool) bool {
	for waited := 0; !met(); waited += flushPollMs {
		if waited >= flushWaitMs || !sv.sleep(flushPollMs, nil) {
			return false
		}
	}
	return true
}

func (sv *saver) write(canWait bool) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("timer: %w", store.FaultOf(p))
		}
	}()
	c, version, oldest, err := sv.snapshot()
	if err != nil {
		return err
	}
	defer c.names.release()
	if err := sv.awaitFlush(c.logEnd, canWait); err != nil {
		return err
	}
	if canWait && !sv.confirmed(c.logEnd) {
		return nil // the next round tries again
	}
	for _, tl := range sv.state.timelines {
		if err := tl.wheel.Sync(); err != nil {
			return err
		}
	}
	if err := sv.syncNames(c.names); err != nil {
		return err
	}
	if err := sv.writeCheckpoint(c); err != nil {
		return err
	}
	sv.savedNames(c)
	// A deletion can take as long as a sync, so it must not hold the lock that deliveries need.
	for _, removeFiles := range sv.saved(c, version, oldest) {
		removeFiles()
	}
	return sv.writeRecalls(c.recalls)
}

// awaitFlush returns when the commit log is durable up to end.
func (sv *saver) awaitFlush(end int64, canWait bool) error {
	flushed := func() bool { return sv.store.FlushedOffset() >= end }
	if flushed() || (canWait && sv.await(flushed)) {
		return nil
	}
	if err := sv.store.Flush(); err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	// Under SYNC_FLUSH, Flush leaves unpublished records to the group commit.
	if !sv.await(flushed) {
		return errNotFlushed
	}
	return nil
}

func (sv *saver) saved(c *checkpoint, version, oldest int64) (removals []func()) {
	sv.mu.Lock()
	sv.version, sv.logEnd = version, c.logEnd
	sv.mu.Unlock()
	sv.state.mu.Lock()
	defer sv.state.mu.Unlock()
	for i, tl := range sv.state.timelines {
		removals = append(removals, tl.wheel.MarkSaved(c.timelines[i]))
	}
	sv.saves, sv.savedAt = sv.saves+1, sv.clock.NowMillis()
	sv.pin.savedFrom(oldest)
	return removals
}

// failure returns the error of the last save.
func (sv *saver) failure() error {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	return sv.failed
}

// snapshot returns a checkpoint of the current state, the state's version, and the oldest log offset it needs.
func (sv *saver) snapshot() (c *checkpoint, version, oldest int64, err error) {
	s := &sv.state
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := sv.enqueuer.canCheckpoint(); err != nil {
		return nil, 0, 0, err
	}
	// The state also depends on unpublished records: a moved or parked message leaves its second immediately.
	c = &checkpoint{
		epoch: sv.store.Epoch(), logEnd: sv.store.MaxCommitLogOffset(), queueOffset: s.queueOffset,
		topics: make(map[string]int64), reached: sv.reached,
	}
	for name, t := range s.topics.All() {
		if t.Pending != 0 {
			c.topics[name] = t.Pending
		}
	}
	c.copiesFrom = min(c.logEnd, s.unread, s.copiesFrom())
	for i, tl := range s.timelines {
		if c.timelines[i], err = tl.wheel.State(); err != nil {
			return nil, 0, 0, err
		}
		c.reached = max(c.reached, tl.now(sv.clock.NowMillis())/1000)
		for _, b := range tl.loaded {
			for t, n := range b.countedOut {
				c.topics[t.Name] += n
			}
		}
	}
	sv.reached = c.reached
	s.expireRescheduled()
	c.rescheduled, c.damaged = s.rescheduled.list(), s.damage.before+s.damaged()
	c.names, c.recalls = sv.names.snapshot(), sv.snapshotRecalls(c)
	return c, s.version, sv.pin.needed(), nil
}

// copiesFrom returns the log offset from which recovery must search for copies, or never. A checkpoint lists all
// messages of a second as pending until the whole second is done.
func (s *state) copiesFrom() int64 {
	from := min(s.delivered.copiesFrom(), s.copies.marked.copiesFrom(), s.copies.unmarked.copiesFrom())
	for _, tl := range s.timelines {
		for _, b := range tl.loaded {
			if b.begun {
				from = min(from, b.copiesFrom)
			}
		}
	}
	return from
}

const (
	// dir holds the service's files, inside the store directory.
	dir            = "timer"
	checkpointFile = dir + "/checkpoint"
)

// loadCheckpoint returns the checkpoint, or nil if it is missing or unusable.
func (sv *saver) loadCheckpoint() *checkpoint {
	b, err := sv.opts.FS.ReadFile(checkpointFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		sv.log.WithError(err).Error("cannot read the timer checkpoint; replaying the whole timer queue")
		return nil
	}
	c, err := decodeCheckpoint(b)
	if err != nil {
		sv.log.WithError(err).Error("invalid timer checkpoint; replaying the whole timer queue")
		return nil
	}
	end, epoch := sv.store.MaxCommitLogOffset(), sv.store.Epoch()
	// A replica may have copied the timer files of a master with the same log and another epoch.
	if (c.epoch != epoch && !sv.opts.Standby) || c.logEnd > end {
		sv.log.WithFields(logrus.Fields{"logEnd": c.logEnd, "end": end, "epoch": c.epoch, "storeEpoch": epoch}).
			Warn("the timer checkpoint does not match the commit log; replaying the whole timer queue")
		return nil
	}
	return c
}

func (sv *saver) writeCheckpoint(c *checkpoint) error {
	b, err := c.encode()
	if err != nil {
		return err
	}
	if err := sv.opts.FS.WriteFile(checkpointFile, b); err != nil {
		return fmt.Errorf("timer: save the checkpoint: %w", err)
	}
	return nil
}

// removeCheckpoint durably deletes an unused checkpoint, because the files it references are about to change.
func (sv *saver) removeCheckpoint() error {
	if _, err := sv.opts.FS.ReadFile(checkpointFile); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := sv.opts.FS.Remove(checkpointFile); err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	if err := sv.opts.FS.SyncDir(dir); err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	return nil
}
