package store

import (
	"errors"
	"fmt"

	"github.com/wheelmq/wheelmq/store/region"
)

const pageSize = 4096

// prepareLoop keeps slow work out of appends: it prefaults pages and trims the budget.
func (s *Store) prepareLoop() {
	for {
		select {
		case <-s.commitLog.prewarm:
			s.commitLog.prefault()
		case <-s.budget.over:
			s.budget.trim()
		case <-s.stop:
			return
		}
	}
}

func (s *Store) wakeFlush() {
	if s.asleep.Load() && s.asleep.CompareAndSwap(true, false) {
		s.dirty <- struct{}{}
	}
}

// flushLoop syncs the log every FlushIntervalMs and checkpoints every FlushThoroughMs. It sleeps while everything is
// durable.
func (s *Store) flushLoop() {
	timer := s.opts.WireClock.NewTimer()
	defer timer.Disarm()
	for {
		s.asleep.Store(true)
		// A write of the tails may fail, or may have begun too early to cover them, so the flusher looks again.
		if s.lastFlush.Load() != s.commitLog.end.Load() || s.tailsOverdue() {
			s.wakeFlush()
		}
		select {
		case <-s.dirty:
		case <-s.stop:
			return
		}
		thorough := s.opts.WireClock.NowMillis() + s.tuning.Load().FlushThoroughMs
		for clean := false; !clean; {
			timer.Arm(s.opts.WireClock.NowMillis() + s.tuning.Load().FlushIntervalMs)
			select {
			case <-timer.C():
			case <-s.stop:
				return
			}
			if s.broken.Load() != nil {
				return
			}
			s.index.request(s.published.Load())
			var err error
			if s.opts.WireClock.NowMillis() >= thorough {
				err = s.flush()
				clean = true
				if s.tailsOverdue() {
					s.queues.tails.wantAll()
				}
			} else {
				err = s.commitLog.sync(s.commitLog.end.Load())
			}
			if s.breakOnError(err) {
				return
			}
		}
	}
}

// errNoCheckpoint means that the data is durable but the disk is too full for the checkpoint.
var errNoCheckpoint = errors.New("no space for the checkpoint")

// breakOnError marks the store broken after a failed flush. A missed checkpoint is harmless: recovery scans more of
// the log.
func (s *Store) breakOnError(err error) bool {
	if err == nil || errors.Is(err, errNoCheckpoint) {
		return false
	}
	s.markBroken(err)
	return true
}

// flush makes the index, the log and the queues durable.
func (s *Store) flush() error {
	s.flushMu.Lock()
	defer s.flushMu.Unlock()
	// The index goes first, so that its mark is not past the flushed log.
	s.syncIndex()
	return s.flushReadable()
}

// flushReadable writes a checkpoint. Caller holds flushMu.
//
// A checkpoint at X promises that every record below X is durable, and that its unit is too. Recovery trusts that promise, and
// dispatches nothing below X again. Hence the order:
//
//  1. Choose X first. Puts continue meanwhile, and the syncs are only known to cover what preceded them.
//  2. Sync the log, so that no unit below X outlives its record.
//  3. Sync the queues.
//  4. Write the checkpoint. If that fails, the previous one is still true.
//
// Syncing each unit with its record would need no checkpoint, but costs a sync for every queue. RocketMQ flushes the log and the
// queues independently and records their timestamps, from which recovery can only estimate the file to start at.
func (s *Store) flushReadable() (err error) {
	// A flush that waited for a failed one must not repeat its syncs: they would succeed without writing.
	if err := s.Writable(); err != nil {
		return err
	}
	defer func() { s.breakOnError(err) }()
	// Unpublished records have no units yet, so the checkpoint must not cover them.
	published := s.publishedPoint()
	filed := s.filedPoint(published)
	logEnd := published.offset
	if s.Following() || s.awaited() != nil {
		logEnd = s.LogEnd() // other brokers count on the unpublished records too
	}
	if err := s.commitLog.sync(logEnd); err != nil {
		return err
	}
	if err := s.queues.sync(); err != nil {
		return err
	}
	err = s.writeCheckpoint(filed, published.offset)
	if errors.Is(err, region.ErrNoSpace) {
		return fmt.Errorf("%w: %w", errNoCheckpoint, err)
	}
	return err
}

// Flush makes all readable records durable. It skips the index, whose scattered writes are costly and which recovery
// rebuilds. After a failure the store is not writable.
func (s *Store) Flush() error {
	if err := s.Writable(); err != nil {
		return err
	}
	s.flushMu.Lock()
	err := s.flushReadable()
	s.flushMu.Unlock()
	if s.breakOnError(err) {
		return err
	}
	return nil
}

// ErrBroken is wrapped by every refusal after a failed flush, until the store is reopened.
var ErrBroken = errors.New("not writable since a flush failed")

// markBroken refuses all further puts, because the state on disk is unknown after a failed sync.
func (s *Store) markBroken(err error) {
	wrapped := fmt.Errorf("store: %w: %w", ErrBroken, err)
	if s.broken.CompareAndSwap(nil, &wrapped) {
		s.wakeAwaiting()
		s.opts.Log.WithError(err).Error("a flush failed: the store rejects all writes until a restart")
		if s.opts.OnBroken != nil {
			s.opts.OnBroken(wrapped)
		}
	}
}
