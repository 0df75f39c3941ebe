package processor

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/filter/sql"
	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/internal/consume/retries"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// PullLimits bounds one reply. Zero fields take RocketMQ's defaults.
type PullLimits struct {
	HotBytes   int64 // the tail of the log whose messages count as recent; 0 means all
	MemoryMsgs int32 // maxTransferCountOnMessageInMemory; 32
	MemorySize int64 // maxTransferBytesOnMessageInMemory, bytes; 262,144
	DiskMsgs   int32 // maxTransferCountOnMessageInDisk; 8
	DiskSize   int64 // maxTransferBytesOnMessageInDisk, bytes; 65,536
}

func (l *PullLimits) setDefaults() {
	def := func(field *int64, value int64) {
		if *field <= 0 {
			*field = value
		}
	}
	if l.MemoryMsgs <= 0 {
		l.MemoryMsgs = 32
	}
	if l.DiskMsgs <= 0 {
		l.DiskMsgs = 8
	}
	def(&l.MemorySize, 262_144)
	def(&l.DiskSize, 65_536)
}

// scanUnits is the minimum number of queue units that a pull scans, as in RocketMQ.
const scanUnits = 800

// unitChunk is how many units are read at once.
const unitChunk = 40

// batch holds a reply's log slices until the reply is written.
type batch struct {
	units    [unitChunk]store.Unit
	slices   []store.Slice
	offsets  []int64      // of the slices' records, of one queue
	deciders decide.Chain // see each record that passes the filter
	judged   decide.Record
	release  func()
}

var batches sync.Pool

func newBatch() *batch {
	if b, ok := batches.Get().(*batch); ok {
		return b
	}
	b := &batch{slices: make([]store.Slice, 0, 32), offsets: make([]int64, 0, 32)}
	b.release = b.free
	return b
}

// free releases the slices and returns the batch to its pool.
func (b *batch) free() {
	for i := range b.slices {
		b.slices[i].Release()
	}
	b.slices, b.offsets = b.slices[:0], b.offsets[:0]
	batches.Put(b)
}

// pulled is the outcome of reading a queue.
type pulled struct {
	code           int32
	status         string // RocketMQ's GetMessageStatus, the remark
	next, min, max int64
	msgs           int32
	bytes          int64
	verdicts       filter.Counts
	cold           bool  // the read stopped at next because that needs the disk
	stopped        bool  // a decider stopped the read at next
	leftOut        bool  // a decider left a record out
	goesOn         bool  // a pull has no answer yet; see Pull.goesOn
	fault          error // the read stopped at next for an unreadable page or a Deny; either may end, so nothing is skipped
}

// records reads messages from queues for pulls and pops.
type records struct {
	store    logReader
	disk     *cold.Service // may be nil
	limits   atomic.Pointer[PullLimits]
	deciders []decide.Source
	verdicts *filter.Verdicts // may be nil
	log      logrus.FieldLogger
}

// want describes a read.
type want struct {
	topic   string // as stored
	queueID int32
	offset  int64
	maxNums int32 // of the whole answer
	filter  *filter.Filter
	skip    []int64 // offsets to leave out
	// owner, if not "", is the group whose retries are wanted from a topic that may also hold those of others.
	owner string
	// joined lets records share a part of the reply, and leaves batch.offsets incomplete. It needs a filter by tags.
	joined bool
	// loaded is the queue offset below which the read may wait for the disk. It is 0 on an event loop.
	loaded int64
	group  string // that reads
	how    decide.How
	denial decide.Decider // may be nil
}

// collect adds records from w.offset up to got.max to the reply until it is full, and sets got.next. It reports
// whether any record was missing from the log or withheld. It stops at one that is being repaired or is
// not in memory.
func (r *records) collect(queue *store.ConsumeQueue, w *want, b *batch, got *pulled, reply *remoting.Reply) (removed bool) {
	hotFrom, probe := r.smallBelow(w), r.disk.Probe()
	got.next, got.cold = w.offset, false
	got.stopped, got.leftOut = false, false
	got.fault = nil
	r.chooseDeciders(w, b)
	joined := w.joined && len(b.deciders) == 0
	end := min(got.max, w.offset+int64(max(scanUnits, w.maxNums)))
loop:
	for got.next < end {
		units := b.units[:min(unitChunk, end-got.next)]
		if got.next >= w.loaded && r.disk.MissesUnits(queue, got.next, len(units)) {
			got.cold = true
			break
		}
		n, err := queue.Units(got.next, units)
		if err != nil || n == 0 {
			if pagefault.Is(err) {
				got.fault = err
			} else if err != nil {
				r.unreadable(w, got.next, err)
			}
			break
		}
		units = units[:n]
		if joined && !r.store.Suspect(queue, got.next, units[0]) {
			units = units[r.takeRun(w, b, units, &probe, got, reply):]
		}
		for i := range units {
			unit := &units[i]
			if w.filter.Match(unit.TagsCode) && !slices.Contains(w.skip, got.next) {
				if r.full(got, w.maxNums, int64(unit.Size), unit.CommitLogOffset >= hotFrom) {
					break loop
				}
				if !r.reach(&probe, *unit, got.next < w.loaded) {
					got.cold = true
					break loop
				}
				record, err := r.read(queue, got.next, unit)
				switch {
				case err == nil && message.IsAddressed(unit.TagsCode) && !isFor(record.Bytes, w.group):
					record.Release()
				case err == nil:
					r.take(w, b, record, got, reply)
					if got.stopped {
						break loop
					}
				case pagefault.Is(err):
					got.fault = err
					break loop
				case errors.Is(err, store.ErrRepairing):
					removed = true
					break loop
				default:
					removed = true
					r.missing(w, got.next, unit, err)
				}
			}
			got.next++
		}
	}
	if w.filter.ByProperties() && r.verdicts != nil {
		r.verdicts.Add(&got.verdicts)
	}
	return removed
}

func (r *records) chooseDeciders(w *want, b *batch) {
	b.deciders = b.deciders[:0]
	b.deciders.Add(w.denial)
	if w.how != decide.Peek {
		for _, source := range r.deciders {
			b.deciders.Add(source(w.group, w.topic, w.how))
		}
	}
}

// reach reports whether a record is in memory, after waiting for it if it may.
func (r *records) reach(probe *store.Probe, u store.Unit, mayWait bool) bool {
	if probe.Holds(u.CommitLogOffset, u.Size) {
		return true
	}
	if mayWait {
		r.disk.Await(u)
	}
	return mayWait
}

// takeRun adds the leading units that match, fit and are in memory with one call to the store, and returns their number.
func (r *records) takeRun(w *want, b *batch, units []store.Unit, probe *store.Probe, got *pulled, reply *remoting.Reply) int {
	hotFrom, with, n := r.smallBelow(w), *got, 0
	for _, u := range units {
		if !w.filter.Match(u.TagsCode) || r.full(&with, w.maxNums, int64(u.Size), u.CommitLogOffset >= hotFrom) {
			break
		}
		if !probe.Holds(u.CommitLogOffset, u.Size) || message.IsAddressed(u.TagsCode) {
			break
		}
		n++
		with.msgs++
		with.bytes += int64(u.Size)
	}
	if n == 0 {
		return 0
	}
	var held store.Slice
	reply.Parts, n, held = r.store.AppendRecords(reply.Parts, units[:n])
	b.slices = append(b.slices, held)
	for _, u := range units[:n] {
		got.next++
		got.msgs++
		got.bytes += int64(u.Size)
	}
	return n
}

// read returns the record at a queue offset. It skips the checks for one that this process wrote.
func (r *records) read(queue *store.ConsumeQueue, offset int64, unit *store.Unit) (store.Slice, error) {
	if !r.store.Suspect(queue, offset, *unit) {
		if record, err := r.store.Peek(unit.CommitLogOffset, unit.Size); err == nil {
			return record, nil
		}
	}
	return r.store.Message(queue, offset, *unit)
}

// missing logs a record that cannot be read, unless it has expired or the store has reported it.
func (r *records) missing(w *want, offset int64, unit *store.Unit, err error) {
	if unit.CommitLogOffset >= r.store.MinCommitLogOffset() && !errors.Is(err, store.ErrDamaged) {
		r.unreadable(w, offset, err)
	}
}

// take adds a record to the reply if it passes the filter and the deciders.
func (r *records) take(w *want, b *batch, record store.Slice, got *pulled, reply *remoting.Reply) {
	if w.owner != "" && isForeign(record.Bytes, w.owner) {
		record.Release()
		return
	}
	verdict := w.filter.Judge(record.Bytes)
	got.verdicts[verdict]++
	if verdict != sql.True {
		record.Release()
		return
	}
	if len(b.deciders) > 0 {
		if decision := b.decide(w, record.Bytes, got.next); decision != decide.Take {
			if decision == decide.Refuse {
				got.fault = errDeniedRetry
			}
			got.stopped = decision != decide.LeaveOut
			got.leftOut = got.leftOut || !got.stopped
			record.Release()
			return
		}
	}
	b.slices, b.offsets = append(b.slices, record), append(b.offsets, got.next)
	reply.Parts = append(reply.Parts, record.Bytes)
	got.msgs++
	got.bytes += int64(len(record.Bytes))
}

// decide asks the deciders of a read about the record at a queue offset.
func (b *batch) decide(w *want, record []byte, offset int64) decide.Decision {
	b.judged = decide.Record{Group: w.group, Stored: w.topic, Queue: w.queueID, Offset: offset}
	if b.judged.Parse(record) != nil {
		return decide.Take // the client reports it, as without deciders
	}
	return b.deciders.Decide(&b.judged)
}

// isFor reports whether a group receives a record that is addressed to one group. Tools see all.
func isFor(record []byte, group string) bool {
	v, err := message.Parse(record)
	return group == subscription.ToolsGroup || (err == nil && string(message.Addressee(v.Properties)) == group)
}

// isForeign reports whether a record is the retry of another group.
func isForeign(record []byte, group string) bool {
	v, err := message.Parse(record)
	return err == nil && retries.IsForeign(&v, group)
}

// full reports whether a record of size bytes no longer fits. The first always does.
func (r *records) full(got *pulled, maxNums int32, size int64, hot bool) bool {
	if got.msgs == 0 {
		return false
	}
	limit := r.limits.Load()
	if hot {
		return got.msgs >= min(maxNums, limit.MemoryMsgs) || got.bytes+size > limit.MemorySize
	}
	return got.msgs >= min(maxNums, limit.DiskMsgs) || got.bytes+size > limit.DiskSize
}

// smallBelow returns the CommitLog offset below which the limits for the disk apply. They do only after a wait for it.
func (r *records) smallBelow(w *want) int64 {
	if w.loaded == 0 {
		return 0
	}
	return r.hotFrom()
}

// hotFrom returns the CommitLog offset from which records count as recent.
func (r *records) hotFrom() int64 {
	hot := r.limits.Load().HotBytes
	if hot <= 0 {
		return 0
	}
	return r.store.MaxCommitLogOffset() - hot
}

// old reports whether a message is not recent. One whose unit is not in memory counts as old.
func (r *records) old(queue *store.ConsumeQueue, offset int64) bool {
	hotFrom := r.hotFrom()
	if queue == nil || hotFrom <= 0 || offset < queue.Min() || offset >= queue.Max() {
		return false
	}
	if r.disk.MissesUnits(queue, offset, 1) {
		return true
	}
	first, ok := queue.Unit(offset)
	return ok && first.CommitLogOffset < hotFrom
}

func (r *records) unreadable(w *want, offset int64, err error) {
	r.log.WithError(err).WithFields(logrus.Fields{
		"topic": w.topic, "queueId": w.queueID, "offset": offset,
	}).Error("cannot read a stored message; skipping it")
}
