package pop

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/broker/pop/journal"
)

// Key names a Window.
type Key struct {
	Group   string
	Topic   string // as stored: a retry topic has windows of its own
	QueueID int32
}

type groupTopic struct{ group, topic string }

func (k Key) pair() groupTopic { return groupTopic{k.Group, k.Topic} }

// Pop describes the messages that one pop takes from a window.
type Pop struct {
	Offsets     []int64 // ascending; not retained
	Next        int64   // the new cursor
	PopTime     int64   // ms, as in the receipt handles
	InvisibleMs int64
	Order       bool
	AttemptID   string // of an ordered pop, or ""
	ConnID      uint64 // the consumer's connection
	ClientID    string // if "", that of the connection's heartbeats
	HTTP        bool   // the consumer is known to use the HTTP API
	// WallOffsetMs is how far PopTime, which is wall time, is ahead of the message clock.
	WallOffsetMs int64
}

// now returns the time of the pop on the message clock.
func (p *Pop) now() int64 { return p.PopTime - p.WallOffsetMs }

// due returns the deadline of the messages on the message clock.
func (p *Pop) due() int64 { return p.now() + p.InvisibleMs }

// Window is one group's view of one stored queue. Between Reserve and Release the caller is the only one to pop from
// it; acknowledgements may run concurrently.
type Window struct {
	s            *Service
	key          Key
	group, topic []byte // of key
	id           uint32
	progress     offset.Ref
	busy         atomic.Bool  // acquired by a pop
	polledMs     atomic.Int64 // when that last happened

	mu        sync.Mutex // guards the fields below
	cursor    int64      // next offset to deliver, or offset.None
	committed int64      // last value written to the offset table, or offset.None
	flights   flightTable
	block     *block // nil unless an ordered pop is unacknowledged
	deleted   bool   // its topic or group was deleted

	record  writer
	subject journal.Subject
	file    uint32 // journal file with the latest cursor and block
}

// A Visit is one pop's look at a window.
type Visit struct {
	Now       int64          // on the message clock
	AttemptID string         // of an ordered pop, or ""
	Filter    *filter.Filter // may be nil
	Begin     func() int64   // supplies the cursor of a new window

	// Reserve sets these to the results of the window's methods with the same names.
	Cursor  int64
	Blocked bool
}

// Acquire is Reserve for a caller that knows only the key. ok says whether it has got the window.
func (s *Service) Acquire(k Key, begin func() int64) (w *Window, ok bool, err error) {
	w, err = s.Reserve(&k, nil, &Visit{Now: s.opts.Clock.NowMillis(), Begin: begin})
	return w, w != nil, err
}

// Reserve reserves a window for one pop. found is what FindWindows has returned for the key, or nil. Reserve returns nil while
// another pop holds the window; the caller skips the queue, as RocketMQ does.
func (s *Service) Reserve(k *Key, found *Window, v *Visit) (*Window, error) {
	if s.standby.Load() {
		return nil, nil
	}
	for w := found; ; w = nil {
		if w == nil {
			w = s.window(*k)
		}
		if !w.busy.CompareAndSwap(false, true) {
			return nil, nil
		}
		err := w.visit(v)
		if err == nil {
			return w, nil
		}
		w.Release()
		if !errors.Is(err, errDeleted) {
			return nil, err
		}
	}
}

// visit applies a reset (222) or a client's commit (15) that happened since the last pop, and completes v.
func (w *Window) visit(v *Visit) (err error) {
	offsets := w.s.opts.Offsets
	w.polledMs.Store(v.Now)
	w.mu.Lock()
	if w.deleted {
		w.mu.Unlock()
		return errDeleted
	}
	reset := offsets.Resetting() && offsets.FollowReset(w.key.Group, w.key.Topic, w.key.QueueID)
	if reset {
		w.committed = offset.None // a reset drops the block even if the offset stays the same
	}
	if at := w.progress.Popping(v.Filter); at == offset.None || at != w.committed {
		if at == offset.None {
			at = v.Begin()
		}
		err = w.move(at)
		w.progress.Popping(v.Filter) // the move may have created the progress
	}
	v.Cursor, v.Blocked = w.cursor, w.block != nil && w.blocked(v.AttemptID, v.Now)
	w.mu.Unlock()
	if reset {
		// A crash must not repeat the reset. The table reports a failed save in its health check.
		w.s.resets.Change(w.key.Group, func() bool { return true })
	}
	return err
}

// UnsavedReset returns the write that records that a group's pop has followed an offset reset, or nil. The response of a
// pop must wait for it after Reserve.
func (s *Service) UnsavedReset(group string) *persist.Write { return s.resets.Unsaved(group) }

// Committed returns the group's offset in the queue, or offset.None. The window need not be reserved.
func (w *Window) Committed() int64 { return w.progress.Query() }

// Cursor returns the next offset to deliver.
func (w *Window) Cursor() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.cursor
}

// InFlight counts the unordered in-flight messages.
func (w *Window) InFlight() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.flights.n
}

// Move corrects a cursor that lies outside the queue.
func (w *Window) Move(to int64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.move(to)
}

// move sets the cursor and drops the block. w.mu is held.
func (w *Window) move(to int64) error {
	was, block := w.cursor, w.block
	w.cursor, w.block = to, nil
	if err := w.writeCursor(); err != nil {
		w.cursor, w.block = was, block
		return err
	}
	w.commitPassed()
	return nil
}

// commit writes the cursor to the offset table. w.mu is held.
func (w *Window) commit() {
	if w.cursor != w.committed && !w.deleted {
		w.progress.CommitPopped(w.cursor)
		w.committed = w.cursor
	}
}

// commitPassed is commit past messages that no consumer has got. The consumer may therefore still work on a skipped message.
func (w *Window) commitPassed() {
	k := w.key
	skipped := w.cursor > w.committed && w.s.opts.Offsets.JustSkipped(k.Group, k.Topic, k.QueueID)
	w.commit()
	if skipped {
		w.s.opts.Offsets.NoteSkip(k.Group, k.Topic, k.QueueID, w.cursor)
	}
}

// Handed records a pop; without offsets it only skips filtered messages. On error the caller must not deliver the
// messages. If pending is true, done is called once the record is durable.
func (w *Window) Handed(p *Pop, done func(error)) (pending bool, err error) {
	var end int64
	if p.Order && len(p.Offsets) > 0 {
		end, err = w.handedInOrder(p)
	} else {
		end, err = w.handed(p)
	}
	if err != nil {
		return false, err
	}
	return w.s.journal.Wait(end, done), nil
}

func (w *Window) handed(p *Pop) (end int64, err error) {
	w.mu.Lock()
	file, end, err := w.writePopped(p)
	if err != nil {
		w.mu.Unlock()
		return 0, err
	}
	fresh := int64(0)
	for _, offset := range p.Offsets {
		was := w.flights.set(offset, entry{popTime: p.PopTime, due: p.due(), file: file})
		if was.popTime == 0 {
			fresh++
		} else {
			w.s.countInFile(was.file, -1)
			w.s.reviver.forget(&was)
		}
	}
	w.file, w.cursor = file, p.Next
	w.dropExpiredBlock(p.now())
	if p.Order { // this pop has found nothing
		w.commitPassed()
	} else {
		w.commit()
	}
	w.mu.Unlock()
	if n := len(p.Offsets); n > 0 {
		w.s.countInFile(file, int64(n))
		w.s.inFlight.Add(fresh)
		w.scheduleOffsets(p.due(), p.Offsets)
	}
	return end, nil
}

// Release ends the reservation of a pop.
func (w *Window) Release() { w.busy.Store(false) }

func (w *Window) isDeleted() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.deleted
}
