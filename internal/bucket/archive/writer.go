package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

const (
	heartbeatMs = 10_000 // an idle writer puts an empty segment so often
	stopEveryMs = 5_000  // between two looks for the order to stop
	stopRetryMs = 1_000  // the same while the bucket is unreachable
	successorMs = 2_000  // in which a successor puts its link
	pollMs      = 20     // between two looks at the flush
	maxFlights  = 4      // segments under way
)

var errStopped = errors.New("another server has taken over the backup")

// A writer uploads under one name, from a claim until it is stopped.
type writer struct {
	*Uploader
	*claim
	ctx      context.Context
	requests chan *round
	wake     tasks.Signal // a segment has landed, or urgent has risen
	urgent   atomic.Int32 // the callers of ask that must not wait for the periodic flush

	next       atomic.Int64 // the number of the next segment
	storedEnd  atomic.Int64 // the bucket has the log below this offset
	restorable atomic.Bool  // a snapshot leads to the segments
	covering   sync.Mutex   // serializes the updates of coveredMs

	// The goroutine of ship owns these.
	feed    func(all bool) (Round, error)
	packer  packer
	held    *round // waits until the segments have its log
	cutEnd  int64  // the segments have the log below this offset
	cutMs   int64  // when the last segment was made
	flights []*flight
	puts    sync.WaitGroup

	snapshots
}

// A request asks for a round outside the interval.
type request struct {
	all    bool // with all parts
	flush  bool // without waiting for the store's flush
	closes bool // as the last one
}

// A round is a Round on its way.
type round struct {
	Round
	request
	wireMs  int64
	segment segment       // the one that ends the round
	number  int64         // of that segment
	stored  chan struct{} // nil unless somebody has asked for the round
}

// A flight is a segment under way.
type flight struct {
	logEnd int64
	size   int
	round  *round // nil unless the segment ends one
	done   atomic.Bool
}

// write runs a writer until it fails, is stopped, or ctx ends.
func (u *Uploader) write(ctx context.Context, c *claim) error {
	ctx, stop := context.WithCancelCause(ctx)
	w := &writer{
		Uploader: u, claim: c, ctx: ctx, requests: make(chan *round), wake: tasks.NewSignal(), feed: u.opts.NewFeed(), cutEnd: c.Start.LogEnd,
	}
	w.storedEnd.Store(c.Start.LogEnd)
	if err := w.recall(); err != nil {
		stop(nil)
		return err
	}
	u.opts.Log.WithField("writer", c.Writer).WithField("offset", c.Start.LogEnd).Info("the backup is being written")
	u.writer.Store(w)
	defer u.writer.Store(nil)
	tasks.Each([]func() error{w.ship, w.awaitStop, w.takeSnapshots}, func(_ int, part func() error) { stop(part()) })
	w.puts.Wait()
	u.putting.Note(nil)
	return context.Cause(ctx)
}

func (w *writer) awaitStop() error {
	for pauseMs := int64(stopEveryMs); w.tasks.Sleep(w.ctx, pauseMs) == nil; {
		switch w.checkStop() {
		case errStopped:
			return errStopped
		case nil:
			pauseMs = stopEveryMs
		default:
			// The segments report the outage. It is also when a successor takes over, so look again soon.
			pauseMs = stopRetryMs
		}
	}
	return nil
}

func (w *writer) checkStop() error {
	_, err := w.opts.Archive.bucket.Get(w.ctx, nameOf(stopsDir, w.Writer))
	if err == nil {
		return errStopped
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// ask has a round made, and waits until the bucket has it.
func (w *writer) ask(ctx context.Context, what request) (*round, error) {
	r := &round{request: what, stored: make(chan struct{})}
	if what.flush {
		w.urgent.Add(1)
		defer w.urgent.Add(-1)
		w.wake.Wake()
	}
	for requests := w.requests; ; {
		select {
		case requests <- r:
			requests = nil
		case <-r.stored:
			return r, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-w.ctx.Done():
			return nil, context.Cause(w.ctx)
		}
	}
}

// ship makes a round each interval, and cuts the log up to the round's end into segments.
func (w *writer) ship() (err error) {
	wire := w.opts.WireClock
	timer := wire.NewTimer()
	defer timer.Disarm()
	var dueMs int64
	for closed := false; err == nil; {
		w.land()
		w.flushHeld()
		if closed = closed || (w.held != nil && w.held.closes); w.held != nil && w.hasRoom() {
			if cut, err := w.cut(); err != nil {
				return err
			} else if cut {
				continue
			}
		}
		requests := w.requests
		switch {
		case w.held != nil && w.hasRoom():
			requests = nil
			timer.Arm(wire.NowMillis() + pollMs)
		case closed || !w.hasRoom():
			requests = nil
			timer.Disarm()
		default:
			timer.Arm(dueMs)
		}
		var next *round
		select {
		case <-w.ctx.Done():
			return nil
		case <-w.wake:
		case next = <-requests:
		case <-timer.C():
			if w.held == nil {
				next = new(round)
			}
		}
		if next != nil {
			dueMs = wire.NowMillis() + w.opts.IntervalMs
			err = w.hold(next)
		}
	}
	return err
}

// hold exports the parts of a round. It drops a round in which nothing has happened, unless a heartbeat is due.
func (w *writer) hold(r *round) (err error) {
	o := w.opts
	r.wireMs = o.WireClock.NowMillis()
	if r.Round, err = w.feed(r.all); err != nil {
		return err
	}
	r.segment = segment{TimeMs: clock.WallMillis(o.Clock), WallOffsetMs: clock.WallOffsetMillis(o.Clock), Closed: r.closes, Parts: r.Parts}
	r.segment.Grouped = o.Role.HasReplicas()
	if r.flush {
		// The store reports its failure, and the last segment then has the log that is flushed.
		if _ = o.Store.Flush(); r.closes && safeEnd(o.Store) < r.LogEnd {
			r.LogEnd, r.segment.Parts = max(safeEnd(o.Store), w.cutEnd), nil
		}
	}
	if !r.Idle || r.LogEnd > w.cutEnd || r.stored != nil || r.wireMs-w.cutMs >= heartbeatMs {
		w.held = r
	} else if len(w.flights) == 0 {
		w.cover(r.wireMs)
	}
	return nil
}

// flushHeld flushes the log of the held round if an urgent request waits behind it. The periodic flush may come later than stopLimit.
func (w *writer) flushHeld() {
	if w.held != nil && !w.held.flush && w.urgent.Load() > 0 {
		w.held.flush = true
		_ = w.opts.Store.Flush() // the store reports its failure
	}
}

func (w *writer) hasRoom() bool {
	size := 0
	for _, f := range w.flights {
		size += f.size
	}
	return len(w.flights) < maxFlights && size < w.opts.ObjectSize
}

// cut starts the next segment of the held round, and reports whether it has.
func (w *writer) cut() (bool, error) {
	o, r := w.opts, w.held
	now, full := o.WireClock.NowMillis(), w.cutEnd+int64(o.ObjectSize)
	end := max(min(r.LogEnd, safeEnd(o.Store), full), w.cutEnd)
	f, s := &flight{logEnd: end, round: r}, r.segment
	if end < r.LogEnd {
		// If the rest of the log stays unconfirmed, the confirmed part and the heartbeats go without it.
		waitedMs := now - max(w.cutMs, r.wireMs)
		if end < full && waitedMs < heartbeatMs && (end == w.cutEnd || waitedMs < o.IntervalMs) {
			return false, nil
		}
		f.round = nil
		s.More = true
		s.Closed = false
		s.Parts = nil
	}
	if w.cutEnd < o.Store.MinCommitLogOffset() {
		return false, fmt.Errorf("the disk was full, and retention deleted the log from offset %d before it was uploaded", w.cutEnd)
	}
	number := w.next.Load()
	s.LogFrom = w.cutEnd
	s.LogEnd = end
	s.Stored = number - int64(len(w.flights))
	name := nameOf(segmentsDir, w.Writer, number)
	w.packer.begin(nil)
	if err := s.write(&w.packer, o.Store); err != nil {
		return false, fmt.Errorf("read the log from offset %d: %w", s.LogFrom, err)
	}
	data, err := o.Archive.seal(name, &w.packer)
	if err != nil {
		return false, err
	}
	if end == w.cutEnd {
		w.warnUnsaved(w.editState(func(s *state) { s.Segments = number + 1 }))
	}
	if f.round != nil {
		r.number = number
		r.Parts = nil
		r.segment.Parts = nil
		w.held = nil
	}
	f.size = len(data)
	w.cutEnd = end
	w.cutMs = now
	w.flights = append(w.flights, f)
	w.next.Add(1)
	w.puts.Go(func() { w.put(f, name, data) })
	return true, nil
}

// put repeats the same bytes until the bucket has them.
func (w *writer) put(f *flight, name string, data []byte) {
	for pauseMs := int64(retryMs); ; pauseMs = min(2*pauseMs, w.opts.IntervalMs, maxPauseMs) {
		err := w.opts.Archive.bucket.Put(w.ctx, name, data)
		if w.ctx.Err() != nil {
			return
		}
		if w.putting.Note(err) {
			w.opts.Log.WithError(err).Warn("cannot upload the backup to the bucket; retrying")
		}
		if err == nil {
			w.uploaded.Add(int64(len(data)))
			f.done.Store(true)
			w.wake.Wake()
			return
		}
		if w.tasks.Sleep(w.ctx, max(pauseMs, retryMs)) != nil {
			return
		}
	}
}

// land notes the segments that have arrived without a gap.
func (w *writer) land() {
	for len(w.flights) > 0 && w.flights[0].done.Load() {
		f := w.flights[0]
		w.flights = w.flights[1:]
		w.storedEnd.Store(f.logEnd)
		if f.round == nil {
			continue
		}
		w.cover(f.round.wireMs)
		if f.round.stored != nil {
			close(f.round.stored)
		}
	}
}

// cover notes that the bucket has a round, and whether a restore would.
func (w *writer) cover(roundMs int64) {
	w.covering.Lock()
	defer w.covering.Unlock()
	w.storedMs.Store(max(roundMs, w.storedMs.Load()))
	if w.restorable.Load() {
		w.coveredMs.Store(w.storedMs.Load())
	}
}

// uncover notes that no restore works until the next snapshot.
func (w *writer) uncover() {
	w.covering.Lock()
	defer w.covering.Unlock()
	w.restorable.Store(false)
	w.coveredMs.Store(w.startedMs)
}
