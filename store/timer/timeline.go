package timer

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/store/region"
)

// Errors of a Timeline.
var (
	// ErrNotReady means that the second's hour is not sorted yet; see Timeline.Prepare.
	ErrNotReady = errors.New("timer: the hour is not sorted yet")
	// ErrDamaged means that files do not hold what was written, so entries are missing.
	ErrDamaged = errors.New("timer: corrupt")
	// ErrDone means that the second is below the low watermark.
	ErrDone = errors.New("timer: the one-second slot is already complete")
	// ErrPending means that Done would skip a second that may have entries.
	ErrPending = errors.New("timer: an earlier one-second slot is not complete")
	// ErrInvalid means that an entry does not fit its slot or lacks its record.
	ErrInvalid = errors.New("timer: invalid entry")
)

const secondsPerHour = 3600

// Flags give the kind of an Entry; 0 is a message.
type Flags uint16

// The flags of an Entry.
const (
	Cancel    Flags = 1 << iota // removes the messages of its second that have its key
	CancelRef                   // removes one message, which its record names
)

// Entry is a pending message or a cancel, identified by its record in the commit log. Arrival order is log order.
type Entry struct {
	Due       int64 // ms on the Timeline's clock
	LogOffset int64
	Size      int32 // of the record, bytes
	Flags     Flags
	// Topic is a hash of a near message's topic, which tells the topics apart before their records are read. It is 0 if unknown,
	// as in the files of releases before 0.6.0, and in far entries, which have their records.
	Topic uint16
}

// fits reports whether e can be stored in slot. Clamping must never make a message due earlier.
func (e *Entry) fits(slot int64) bool {
	return e.Size > 0 && e.LogOffset >= 0 && (e.Flags != 0 || e.Due-slot*1000 <= math.MaxInt16)
}

// Item is an entry returned by a read. Record holds the stored bytes of a far entry and is valid until the Reader is
// closed. It is nil for a near entry, whose record is in the commit log.
type Item struct {
	Entry
	Record []byte
}

// Options configure a Timeline.
type Options struct {
	FS        region.FS
	Dir       string // used by this Timeline only, such as "timer/delay"
	Log       logrus.FieldLogger
	ChunkSize int // file size in bytes; 0 means 4 MiB
}

// Timeline stores entries by second. It is not safe for concurrent use, except for Sync, Jobs and Browsers.
//
// Its owner calls Prepare first and then at least once an hour. Before the first call every second is far.
type Timeline struct {
	opts         Options
	lowWatermark int64 // first second that is not done
	nearEnd      int64 // first second that is far, a whole hour
	near         *near
	far          *far
	broken       error  // the first failed sync
	opening      uint64 // random; it tells these files from those of the same names before a recovery
}

// Stats describe the contents of a Timeline.
type Stats struct {
	Near, Far int64 // entries, including cancels; an unsorted hour counts in full until it ends
	NearBytes int64 // of files with near entries
	FarBytes  int64 // of files with far entries
	Files     int   // of both
	Damaged   int64 // entries found damaged since Open
}

// Entries returns the number of near and far entries.
func (s *Stats) Entries() int64 { return s.Near + s.Far }

// Open recovers a Timeline. It truncates the files to saved and drops the entries whose records start at or after
// logEnd, the end of the commit log. The error wraps ErrDamaged if the files do not match saved; open again with nil.
//
// If saved is nil, near entries are discarded, far files are scanned and the low watermark is 0. The owner then adds
// every entry again, and Add ignores those that the scan found.
func Open(opts Options, saved *State, logEnd int64) (*Timeline, error) {
	if opts.ChunkSize == 0 {
		opts.ChunkSize = defaultChunkSize
	}
	if opts.ChunkSize < maxBlock {
		return nil, fmt.Errorf("timer: chunk size %d is smaller than a block", opts.ChunkSize)
	}
	t := &Timeline{opts: opts, opening: rand.Uint64()}
	var far []byte
	if saved != nil {
		t.lowWatermark = saved.LowWatermark
		t.nearEnd = saved.NearEnd
		far = saved.Far
	}
	var err error
	if t.near, err = openNear(opts, saved, logEnd); err != nil {
		return nil, fmt.Errorf("timer: open %s: %w", opts.Dir, err)
	}
	if t.far, err = openFar(opts, far, logEnd); err != nil {
		return nil, errors.Join(fmt.Errorf("timer: open %s: %w", opts.Dir, err), t.near.timerLog.close())
	}
	return t, nil
}

// Add stores an entry in slot, the second it will be read with, which must not be below the low watermark. A
// message's Due may be at most 32 s after the start of the slot; one more than 32 s before it is clamped. record is
// copied if the slot is far. After an error nothing has changed; a full disk gives region.ErrNoSpace.
func (t *Timeline) Add(e Entry, slot int64, record []byte) error {
	if slot < t.lowWatermark {
		return fmt.Errorf("%w: %d, the low watermark is %d", ErrDone, slot, t.lowWatermark)
	}
	if !e.fits(slot) || slot > maxSecond {
		return fmt.Errorf("%w: %+v in second %d", ErrInvalid, e, slot)
	}
	if len(t.far.scanned) > 0 && t.far.has(slot, e.LogOffset) {
		return nil
	}
	if slot < t.nearEnd {
		return t.near.add(e, slot)
	}
	if len(record) == 0 {
		return fmt.Errorf("%w: no record for far second %d", ErrInvalid, slot)
	}
	return t.far.add(e, slot, record)
}

// Rotate abandons the file that receives the entries of slot, after a write fault. The next Add starts a new file.
func (t *Timeline) Rotate(slot int64) {
	if slot >= t.nearEnd {
		t.far.rotate(slot)
		return
	}
	t.near.timerLog.rotate()
}

// LowWatermark returns the first second that is not done.
func (t *Timeline) LowWatermark() int64 { return t.lowWatermark }

// NearEnd returns the first second, a whole hour, whose new entries are far.
func (t *Timeline) NearEnd() int64 { return t.nearEnd }

// Done drops a second whose entries are all handled and moves the low watermark past it. No earlier second may have
// entries, and second must be before NearEnd.
func (t *Timeline) Done(second int64) error {
	if second < t.lowWatermark {
		return fmt.Errorf("%w: %d, the low watermark is %d", ErrDone, second, t.lowWatermark)
	}
	if second >= t.nearEnd {
		return fmt.Errorf("%w: second %d is far", ErrNotReady, second)
	}
	if first, ok := t.Next(); ok && first < second {
		return fmt.Errorf("%w: cannot finish %d before %d", ErrPending, second, first)
	}
	t.near.done(second)
	t.far.done(second)
	t.lowWatermark = second + 1
	return nil
}

// Rewind lowers the low watermark to second after the clock was set back. Dropped entries do not return.
func (t *Timeline) Rewind(second int64) { t.lowWatermark = min(t.lowWatermark, max(second, 0)) }

// Next returns the first second from the low watermark on that may have entries. For unsorted far entries the result
// is a lower bound.
func (t *Timeline) Next() (second int64, ok bool) { return t.NextFrom(t.lowWatermark) }

// NextFrom is like Next but starts at from, which must not be below the low watermark.
func (t *Timeline) NextFrom(from int64) (second int64, ok bool) {
	second, ok = t.near.wheel.next(from)
	if far, has := t.far.next(from); has && (!ok || far < second) {
		return far, true
	}
	return second, ok
}

// Count returns the number of entries of a second. It is exact for near entries.
func (t *Timeline) Count(second int64) int64 { return t.near.count(second) + t.far.count(second) }

// NearHours is the maximum number of hours for which an entry is near, and so needs the commit log.
const NearHours = 2

// Prepare advances NearEnd to one to two hours after now (ms) or the low watermark, whichever is later, and returns
// the jobs to run.
func (t *Timeline) Prepare(now int64) []Job {
	hour := max(now/1000, t.lowWatermark)/secondsPerHour + NearHours
	t.nearEnd = max(t.nearEnd, hour*secondsPerHour)
	return t.far.prepare(t.nearEnd)
}

// Finish applies the result of a job. If the job failed or never ran, a later Prepare returns it again.
func (t *Timeline) Finish(job Job) error { return t.far.finish(job) }

// OldestReference returns the lowest log offset that a near entry references. Far entries do not need the log.
func (t *Timeline) OldestReference() (logOffset int64, ok bool) { return t.near.wheel.oldest() }

// LastReferenceBelow returns the end of the last second in which a near entry references the log below an offset, in ms.
func (t *Timeline) LastReferenceBelow(logOffset int64) (endMs int64, ok bool) {
	t.near.wheel.all(func(second int64, s *slot) {
		if s.oldest < logOffset {
			endMs, ok = (second+1)*1000, true
		}
	})
	return endMs, ok
}

// Stats returns the current statistics.
func (t *Timeline) Stats() Stats {
	s := t.near.stats()
	t.far.stats(&s)
	return s
}

// State writes the open blocks and returns a state that may be saved after Sync. It may be retried after an error.
func (t *Timeline) State() (*State, error) {
	s := &State{LowWatermark: t.lowWatermark, NearEnd: t.nearEnd}
	if err := t.near.state(s); err != nil {
		return nil, err
	}
	s.Far = t.far.state()
	return s, nil
}

// ErrBroken is wrapped by every Sync after a failed one, until the Timeline is opened again.
var ErrBroken = errors.New("not durable since an fsync failed")

// Sync makes the data of the last State durable. It may run concurrently with all but State, Saved and Close. It is not
// retried after a failure, because the kernel would report success for pages that it has dropped.
func (t *Timeline) Sync() error {
	if t.broken != nil {
		return t.broken
	}
	err := t.near.timerLog.sync()
	if err == nil {
		err = t.far.sync()
	}
	if !region.MayHaveDropped(err) {
		return err
	}
	t.broken = fmt.Errorf("timer: %w: %w", ErrBroken, err)
	return t.broken
}

// Saved records that s is durable and releases the files that s does not reference. A file that cannot be deleted is
// left for the next Open.
func (t *Timeline) Saved(s *State) { t.MarkSaved(s)() }

// MarkSaved is Saved, but leaves the slow deletions to a function that may run concurrently with the other methods.
func (t *Timeline) MarkSaved(s *State) (removeFiles func()) {
	log := t.near.timerLog
	obsolete, farErr := log.saved(s.Chunks), t.far.saved(s.Far)
	return func() {
		if err := errors.Join(log.remove(obsolete), farErr); err != nil {
			t.opts.Log.WithError(err).WithField("dir", t.opts.Dir).Warn("cannot delete obsolete timer files")
		}
	}
}

// Close releases the files. Entries added after the last saved State are dropped.
func (t *Timeline) Close() error {
	t.far.close()
	return t.near.timerLog.close()
}
