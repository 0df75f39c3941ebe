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
	"github.com/wheelmq/wheelmq/broker/internal/consume/skipped"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/message"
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
	skips    skips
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
	b.slices = b.slices[:0]
	batches.Put(b)
}

// pulled is the outcome of reading a queue.
type pulled struct {
	code           int32
	status         string // RocketMQ's GetMessageStatus, the remark
	next, min, max int64
	last           int64 // the offset of the last message, if there is one
	msgs           int32
	filtered       int32 // records of the last queue that the filter rejected
	bytes          int64
	verdicts       filter.Counts
	cold           bool  // the read stopped at next because that needs the disk
	stopped        bool  // a decider stopped the read at next
	leftOut        bool  // a decider left a record out
	fault          error // the read stopped at next for an unreadable page or a Deny; either may end, so nothing is skipped
}

// records reads messages from queues for pulls and pops.
type records struct {
	store    logReader
	disk     *cold.Service // may be nil
	limits   atomic.Pointer[PullLimits]
	deciders []decide.Source
	skipped  *skipped.Tracker // may be nil
	verdicts *filter.Verdicts // may be nil
	log      logrus.FieldLogger
}

// want describes the part of a read that concerns one queue.
type want struct {
	topic   string // as stored
	queueID int32
	offset  int64
	maxNums int32   // of the whole answer
	skip    []int64 // offsets to leave out
	// owner, if not "", is the group whose retries are wanted from a topic that may also hold other groups' retries.
	owner string
	// joined lets records share a part of the reply, and leaves batch.offsets incomplete. The filter must be by tags.
	joined bool
	// loaded is the queue offset below which the read may wait for the disk. On an event loop, loaded is 0.
	loaded int64
}

// collect adds records from w.offset up to got.max to the reply until the reply is full, and sets got.next. removed says
// whether any record was missing from the log or withheld. The read stops at a record that is being repaired or is
// not in memory.
func (p *poll) collect(queue *store.ConsumeQueue, w *want) (removed bool) {
	b, got := p.prepare(queue, w), &p.got
	hotFrom, probe := p.smallBelow(w), p.disk.Probe()
	got.next, got.cold = w.offset, false
	got.stopped, got.leftOut = false, false
	got.fault, got.filtered = nil, 0
	joined := w.joined && len(b.deciders) == 0
	end := min(got.max, w.offset+int64(max(scanUnits, w.maxNums)))
	chunk := min(unitChunk, max(int64(w.maxNums), 0)+1) // without a filter, these units fill the reply
loop:
	for ; got.next < end; chunk = unitChunk {
		units := b.units[:min(chunk, end-got.next)]
		if got.next >= w.loaded && p.disk.MissesUnits(queue, got.next, len(units)) {
			got.cold = true
			break
		}
		n, err := queue.Units(got.next, units)
		if err != nil || n == 0 {
			if pagefault.Is(err) {
				got.fault = err
			} else if err != nil {
				p.unreadable(w, got.next, err)
			}
			break
		}
		units = units[:n]
		if joined && !p.store.Suspect(queue, got.next, units[0]) {
			units = units[p.takeRun(w, units, &probe):]
		}
		for i := range units {
			unit := &units[i]
			if !p.filter.Match(unit.TagsCode) {
				if got.msgs > 0 && !p.differences.On(difference.FullReadsSkipOtherTags) &&
					p.full(got, w.maxNums, int64(unit.Size), unit.CommitLogOffset >= hotFrom) {
					break loop
				}
				got.filtered++
				b.skips.filteredOut(got.next, unit.TagsCode, nil)
			} else if !slices.Contains(w.skip, got.next) {
				if p.full(got, w.maxNums, int64(unit.Size), unit.CommitLogOffset >= hotFrom) {
					break loop
				}
				if !p.reach(&probe, *unit, got.next < w.loaded) {
					got.cold = true
					break loop
				}
				record, err := p.record(queue, got.next, unit)
				switch {
				case err == nil && message.IsAddressed(unit.TagsCode) && !isFor(record.Bytes, p.group.GroupName):
					record.Release()
				case err == nil:
					p.takeRecord(w, record, unit.TagsCode)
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
					p.missing(w, got.next, unit, err)
				}
			}
			got.next++
		}
	}
	if p.filter.ByProperties() && p.verdicts != nil {
		p.verdicts.Add(&got.verdicts)
	}
	p.recordSkips(queue, w.offset)
	return removed
}

// prepare returns the attempt's batch with the deciders for a queue, and sets w.loaded if the poll has waited for the queue.
func (p *poll) prepare(queue *store.ConsumeQueue, w *want) *batch {
	if p.batch == nil {
		p.batch = newBatch()
	}
	b := p.batch
	b.offsets, b.deciders = b.offsets[:0], b.deciders[:0]
	p.watchSkips(&b.skips)
	b.deciders.Add(p.denial)
	if p.how != decide.Peek {
		for _, source := range p.deciders {
			b.deciders.Add(source(p.group.GroupName, w.topic, p.how))
		}
	}
	for _, read := range p.loaded {
		if read.Queue == queue {
			w.loaded = read.Below
		}
	}
	return b
}

// endBatch leaves the batch to a reply that has messages, and frees any other batch.
func (p *poll) endBatch() {
	if p.got.msgs > 0 {
		p.reply.Release = p.batch.release
	} else if p.batch != nil {
		p.batch.free()
	}
	p.batch = nil
}

// reach reports whether a record is in memory. With mayWait, reach loads a missing record first.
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
func (p *poll) takeRun(w *want, units []store.Unit, probe *store.Probe) int {
	b, got := p.batch, &p.got
	msgs, bytes := p.room(got, w.maxNums, units[0].CommitLogOffset >= p.smallBelow(w))
	all, n := p.filter.IsAll(), 0
	for _, u := range units[:min(len(units), int(max(msgs, 0)))] {
		bytes -= int64(u.Size)
		matches := (all || p.filter.Match(u.TagsCode)) && !message.IsAddressed(u.TagsCode)
		if bytes < 0 || !matches || !probe.Holds(u.CommitLogOffset, u.Size) {
			break
		}
		n++
	}
	if n == 0 {
		return 0
	}
	var held store.Slice
	p.reply.Parts, n, held = p.store.AppendRecords(p.reply.Parts, units[:n])
	b.slices = append(b.slices, held)
	got.next += int64(n)
	if n > 0 {
		got.last = got.next - 1
	}
	got.msgs += int32(n)
	for _, u := range units[:n] {
		got.bytes += int64(u.Size)
	}
	return n
}

// record returns the record at a queue offset, which is in memory. A record that this process wrote needs no checks.
func (r *records) record(queue *store.ConsumeQueue, offset int64, unit *store.Unit) (store.Slice, error) {
	if !r.store.Suspect(queue, offset, *unit) {
		if record, err := r.store.Peek(unit.CommitLogOffset, unit.Size); err == nil {
			return record, nil
		}
	}
	return r.store.MessageInMemory(queue, offset, *unit)
}

// missing logs a record that cannot be read, unless retention has deleted the record or the store has logged the damage.
func (r *records) missing(w *want, offset int64, unit *store.Unit, err error) {
	if unit.CommitLogOffset >= r.store.MinCommitLogOffset() && !errors.Is(err, store.ErrDamaged) {
		r.unreadable(w, offset, err)
	}
}

// takeRecord adds a record that passes the filter and the deciders to the reply.
func (p *poll) takeRecord(w *want, record store.Slice, tagsCode int64) {
	b, got := p.batch, &p.got
	if w.owner != "" && isForeign(record.Bytes, w.owner) {
		record.Release()
		return
	}
	verdict := p.filter.Judge(record.Bytes)
	got.verdicts[verdict]++
	if verdict != sql.True {
		got.filtered++
		b.skips.filteredOut(got.next, tagsCode, record.Bytes)
		record.Release()
		return
	}
	if len(b.deciders) > 0 {
		if decision := b.decide(p.group.GroupName, w, record.Bytes, got.next); decision != decide.Take {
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
	p.reply.Parts = append(p.reply.Parts, record.Bytes)
	got.msgs++
	got.last = got.next
	got.bytes += int64(len(record.Bytes))
}

// decide asks the deciders of a read about the record at a queue offset.
func (b *batch) decide(group string, w *want, record []byte, offset int64) decide.Decision {
	b.judged = decide.Record{Group: group, Stored: w.topic, Queue: w.queueID, Offset: offset}
	if b.judged.Parse(record) != nil {
		return decide.Take // the client reports the damage, as without deciders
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
	msgs, bytes := r.room(got, maxNums, hot)
	return got.msgs > 0 && (msgs <= 0 || size > bytes)
}

// room returns what the limits leave of a reply. Both results may be negative.
func (r *records) room(got *pulled, maxNums int32, hot bool) (msgs int32, bytes int64) {
	limit := r.limits.Load()
	if hot {
		return min(maxNums, limit.MemoryMsgs) - got.msgs, limit.MemorySize - got.bytes
	}
	return min(maxNums, limit.DiskMsgs) - got.msgs, limit.DiskSize - got.bytes
}

// smallBelow returns the CommitLog offset below which the limits for the disk apply. The offset is 0 unless the poll has waited
// for the disk.
func (r *records) smallBelow(w *want) int64 {
	if w.loaded == 0 {
		return 0
	}
	return r.hotFrom()
}

// hotFrom returns the CommitLog offset from which records count as recent.
func (r *records) hotFrom() int64 { return recentFrom(r.store, r.limits.Load().HotBytes) }

func recentFrom(log logReader, hotBytes int64) int64 {
	if hotBytes <= 0 {
		return 0
	}
	return log.MaxCommitLogOffset() - hotBytes
}

func (r *records) unreadable(w *want, offset int64, err error) {
	r.log.WithError(err).WithFields(logrus.Fields{
		"topic": w.topic, "queueId": w.queueID, "offset": offset,
	}).Error("cannot read a stored message; skipping it")
}
