package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"runtime/debug"

	"github.com/wheelmq/wheelmq/message"
)

var errLeading = errors.New("store: it does not follow a master")

// Following reports whether the store copies a master's log and refuses puts.
func (s *Store) Following() bool { return s.following.Load() }

// beginRole takes the role of Options.Following after recovery.
func (s *Store) beginRole() {
	s.visible.Store(math.MaxInt64)
	if !s.opts.SyncFlush {
		s.waitsFrom.Store(math.MaxInt64)
	}
	if s.opts.Following {
		s.following.Store(true)
		s.visible.Store(s.LogEnd())
		s.recallConfirmed()
	}
}

// asFollower runs one change of a following store and turns a memory fault into an error.
func (s *Store) asFollower(change func() error) error {
	return s.changing(func() error {
		if !s.Following() {
			return errLeading
		}
		return change()
	})
}

// changing is asFollower for a store in any role.
func (s *Store) changing(change func() error) (err error) {
	s.changeMu.Lock()
	defer s.changeMu.Unlock()
	switch {
	case s.closing():
		return errClosed
	case s.ordered != nil:
		return s.ordered
	case s.Writable() != nil:
		return s.Writable()
	}
	debug.SetPanicOnFault(true)
	defer func() {
		if s.breakOnFault(recover()) {
			err = s.Writable()
		}
	}()
	return change()
}

// Appendable returns why the disk takes no new messages: it is full or broken. A slave may still copy; see Replicable.
func (s *Store) Appendable() error {
	if why := s.fullReason(); why != "" {
		return fmt.Errorf("store: %s", why)
	}
	return s.Writable()
}

// Replicable returns why Append would fail for any record. Unlike Appendable, it allows some of the space above
// Retention.WarnRatio to be used.
func (s *Store) Replicable() error {
	if s.DiskFull() && s.LogEnd() >= s.copyBelow.Load() {
		return s.Appendable()
	}
	return s.Writable()
}

// Append checks and appends the whole records at the start of b, which holds a master's log from offset on. It
// returns the new LogEnd, where the next call must continue; after the blank that ends a file this may be past b. An
// empty log may begin at any file. Under SYNC_FLUSH the records are durable on return. Confirm publishes them.
//
// Damage is copied too, and withheld here as on the master. The error wraps ErrDamaged if b ends before the damage does.
func (s *Store) Append(offset int64, b []byte) (next int64, err error) {
	next = offset
	err = s.asFollower(func() error {
		if err := s.Replicable(); err != nil {
			return err
		}
		defer s.wakeFlush()
		for next-offset < int64(len(b)) {
			if err := s.Replicable(); err != nil { // b may span several files
				return err
			}
			run, err := s.checkRun(next, b[next-offset:])
			if err == nil && run.end > next {
				err = s.appendRun(next, run)
			}
			if err != nil {
				s.noSpace(err)
				return err
			}
			if run.end == next {
				break
			}
			next = run.end
		}
		return nil
	})
	if s.opts.SyncFlush && next > offset && s.breakOnError(s.commitLog.sync(next)) {
		err = s.Writable()
	}
	return next, err
}

// recordRun is a sequence of checked records of one file, and possibly its blank.
type recordRun struct {
	firstStamp int64 // the first record's store timestamp, ms
	bytes      []byte
	last, end  int64 // log offsets of the last record and after the run
	stamp      int64 // the newest store timestamp, ms
	records    int64
	damage     *Damage // the run is damage of the master's log
}

// checkRun returns the valid records at the start of b. The error describes the first record.
func (s *Store) checkRun(offset int64, b []byte) (recordRun, error) {
	fileSize := s.commitLog.fileSize
	fileEnd := offset - offset%fileSize + fileSize
	run := recordRun{end: offset, last: s.lastRecord.Load()}
	for rest := b; len(rest) >= message.BlankLength; rest = b[len(run.bytes):] {
		size, room := int64(binary.BigEndian.Uint32(rest)), fileEnd-run.end
		var v message.View
		var err error
		switch magic := binary.BigEndian.Uint32(rest[4:]); {
		case magic == message.MagicBlank && size == room:
			run.bytes, run.end = b[:len(run.bytes)+message.BlankLength], fileEnd
			return run, nil
		case magic != message.MagicBlank && magic != message.MagicV1 && magic != message.MagicV2:
			err = fmt.Errorf("%w: magic %#x", message.ErrMalformed, magic)
		case magic == message.MagicBlank || size+message.BlankLength > room:
			err = fmt.Errorf("its mappedFileSizeCommitLog is not %d, the value on this broker", fileSize)
		case size > int64(len(rest)) && !message.Overstated(rest):
			return run, nil
		default:
			if v, err = message.ParseVerify(rest); err == nil && v.CommitLogOffset != run.end {
				err = fmt.Errorf("%w: it names the offset %d", message.ErrMalformed, v.CommitLogOffset)
			} else if err == nil {
				s.noteReplicated(rest[:size], run.end)
				err = s.VerifyFields(&v, rest)
			}
		}
		if err != nil && run.records == 0 {
			return s.damagedRun(run, b[:min(int64(len(b)), room)], room, err)
		} else if err != nil {
			break
		}
		if run.records == 0 {
			run.firstStamp = v.StoreTimestamp
		} else if v.StoreTimestamp < run.stamp-smallestSetbackMs {
			break // only the first record of a run can be a setback
		}
		run.last, run.end = run.end, run.end+size
		run.stamp = max(run.stamp, v.StoreTimestamp)
		run.bytes = b[:run.end-offset]
		run.records++
	}
	return run, nil
}

// damagedRun makes a run of the damage at the start of b, so that the log behind it is copied. The damage ends where
// an intact record names its own offset. room is the rest of the file.
func (s *Store) damagedRun(run recordRun, b []byte, room int64, why error) (recordRun, error) {
	var v message.View
	var d Damage
	fits := b[:min(int64(len(b)), max(0, room-message.BlankLength))]
	if v.Parse(fits) == nil && v.CommitLogOffset == run.end {
		d = s.damageOfRecord(v, fits, why)
	} else if next, found := resumeBelow(b[1:], run.end+1, math.MaxInt64, room-1); found {
		d = damageOfRange(run.end, next)
	} else {
		return run, fmt.Errorf("store: the master's log at offset %d: %w: %w", run.end, ErrDamaged, why)
	}
	run.bytes = b[:d.Size]
	run.end += d.Size
	run.damage = &d
	return run, nil
}

// appendRun copies checked records to the end of the log.
func (s *Store) appendRun(offset int64, run recordRun) error {
	if offset != s.LogEnd() {
		if err := s.beginAt(offset); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.commitLog
	if err := l.requireSpare(); err != nil {
		return err
	}
	l.noteSize(len(run.bytes))
	// The run leaves room for a blank, so an empty reservation opens its file and never rolls.
	if _, _, err := l.reserve(0); err != nil {
		return err
	}
	f := l.file(offset)
	if run.damage != nil {
		copy(f.b[offset-f.start:], run.bytes)
		_ = s.noteDamage(*run.damage) // the error is for readers
	} else {
		message.CopyRecords(f.b[offset-f.start:], run.bytes)
	}
	l.end.Store(run.end)
	s.lastRecord.Store(run.last)
	if run.firstStamp > 0 {
		s.noteStamp(offset, run.firstStamp)
		s.lastStamp = max(s.lastStamp, run.stamp)
	}
	s.puts.Add(run.records)
	s.putSize.Add(int64(len(run.bytes)))
	return nil
}

// beginAt moves an empty log to the file at offset.
func (s *Store) beginAt(offset int64) error {
	l := s.commitLog
	if s.LogEnd() != 0 || offset < 0 {
		return fmt.Errorf("store: cannot append at offset %d, the log ends at %d", offset, s.LogEnd())
	}
	if offset%l.fileSize != 0 {
		return fmt.Errorf("store: the master's log begins at %d: its mappedFileSizeCommitLog is not %d, the value on this broker",
			offset, l.fileSize)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l.spareMu.Lock()
	defer l.spareMu.Unlock()
	if err := l.removeFrom(0); err != nil {
		return err
	}
	f, err := l.create(offset)
	if err != nil {
		return err
	}
	l.files.Store(&[]*file{f})
	l.end.Store(offset)
	l.flushed.Store(offset)
	s.visible.Store(offset)
	s.published.Store(offset)
	l.want.Wake()
	return nil
}

// Lead publishes the whole log, makes it durable and starts taking puts. It does nothing if the store leads.
func (s *Store) Lead() error {
	if !s.Following() {
		return nil
	}
	return s.asFollower(func() error {
		if err := s.publishTo(s.LogEnd()); err != nil {
			return err
		}
		if s.breakOnError(s.commitLog.sync(s.LogEnd())) {
			return s.Writable()
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.awaited() == nil {
			s.visible.Store(math.MaxInt64)
		}
		s.following.Store(false)
		return nil
	})
}

// DropQueues follows a deletion on the master: it removes those queues of a topic that have no record at or after a
// log offset. It does nothing until the log is published that far. A store that has just begun to lead may call it too.
func (s *Store) DropQueues(topic string, below int64) error {
	// The old master may have failed before it deleted the light queues.
	if err := s.deleteLightOf(topic, below); err != nil {
		return err
	}
	return s.changing(func() error {
		if below <= 0 || below > s.Published() || !validName(topic) {
			return nil
		}
		d := deletion{topic: topic, whole: true, below: below}
		for _, q := range s.queues.of(topic) {
			first, _ := q.Unit(q.Min())
			// A queue whose records have expired may be younger than the deletion, and consumers rely on its end.
			last, err := q.unitAt(q.Max() - 1)
			switch {
			case q.Max() == q.first(), err == nil && last.CommitLogOffset < below:
				d.queues = append(d.queues, q)
			case first.CommitLogOffset < below:
				d.whole = false // this queue has gone on, and stays whole
			}
		}
		if len(d.queues) == 0 && (!d.whole || s.deletedBelow(topic) >= below) {
			return nil
		}
		return s.deleteQueues(d)
	})
}

// deletedBelow returns the log offset below which all records of a topic are void or gone.
func (s *Store) deletedBelow(topic string) int64 {
	s.flushMu.Lock()
	defer s.flushMu.Unlock()
	return max(s.meta.Deleted[topic], s.commitLog.min())
}
