package timer

import (
	"errors"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/firstdue"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
	wheel "github.com/wheelmq/wheelmq/store/timer"
)

// enqueueBatchSize is the number of records enqueued before the lock is yielded.
const enqueueBatchSize = 256

// enqueuer moves the records of the timer queue into the timelines and their loaded buckets. No other part adds
// entries to the timer files.
type enqueuer struct {
	*env
	scans  *fileScans
	names  *names
	intake *intake
	copier *due.Copier
	// own takes over from RocketMQ if needed and reports whether this server owns the timers.
	own func(now int64) bool

	units [enqueueBatchSize]store.Unit
	later int64 // plain messages of the current batch that are not due before their timeline's firstFar
	// replayTo is the end of the timer queue at start-up. Nothing is delivered until the enqueuer reaches it.
	replayTo int64
	rebuilt  bool  // the replay began without a checkpoint
	limit    int64 // the queue offset up to which a standby has read the log; else never
	whole    int64 // a queue offset below which no record is deferred
	rolls    rolls
	partial  int64 // log offset of a half-enqueued superseding record, or noOffset
	retry    due.Retry
	deferred deferred
	restores deferredRestores
	// rocketMQReadMs is the first slot that RocketMQ had not read when it left the store, or 0.
	rocketMQReadMs int64
}

// catchUp enqueues up to the current end of the timer queue and returns the number of records. It calls between, if
// not nil, after each batch.
func (eq *enqueuer) catchUp(now int64, between func()) (taken int) {
	// Release waiting sends first. The server takes ownership of a store without pending timers only at the next timer record,
	// which a blocked send could never append.
	eq.intake.reached(min(eq.state.queueOffset, eq.records.queueEnd()))
	q := eq.records.queue()
	if now < eq.retry.At || eq.names.failure() != nil || !eq.own(now) || q == nil {
		return 0
	}
	eq.clampOffset(q)
	eq.intake.reached(eq.state.queueOffset)
	eq.retryRestores(now)
	taken = eq.retryDeferred(now)
	for end := min(q.Max(), eq.limit); eq.state.queueOffset < end; {
		n, err := eq.enqueueBatch(q, end, now)
		taken += n
		eq.intake.reached(eq.state.queueOffset)
		if err == nil && (eq.replaying() || eq.following.Load()) {
			err = eq.awaitRoom(eq.names.table.Load()) // no intake holds these records back
		}
		if errors.Is(err, errNamesDamaged) {
			eq.loop.Wake() // the loop rebuilds the table
			return taken
		}
		if err != nil {
			eq.fail(now, err)
			return taken
		}
		if n == 0 {
			return taken // retention deleted the start of the queue
		}
		if between != nil {
			between()
		}
	}
	eq.retry.Reset()
	return taken
}

// enqueue takes the lock and calls catchUp, yielding the lock between batches.
func (eq *enqueuer) enqueue(now int64) (taken int) {
	eq.state.mu.Lock()
	defer eq.state.mu.Unlock()
	if eq.state.closed {
		return 0
	}
	return eq.catchUp(now, eq.state.yieldLock)
}

func (eq *enqueuer) fail(now int64, err error) {
	eq.retry.Fail(now, err)
	eq.log.WithError(err).WithField("refusals", eq.retry.Failures).
		Log(retryLevel(eq.retry.Failures), "cannot enqueue timer messages; retrying")
}

// replaying reports whether records from before the start remain to be enqueued.
func (eq *enqueuer) replaying() bool { return eq.state.queueOffset < eq.replayTo }

// lag returns the number of records not yet enqueued.
func (eq *enqueuer) lag() int64 {
	if q := eq.records.queue(); q != nil {
		return max(0, q.Max()-max(eq.state.queueOffset, q.Min())) + int64(len(eq.deferred.units))
	}
	return 0
}

// oldest returns the log offset of the first record not yet enqueued, or never.
func (eq *enqueuer) oldest() int64 {
	oldest := never
	if q := eq.records.queue(); q != nil {
		if u, ok := q.Unit(max(eq.state.queueOffset, q.Min())); ok {
			oldest = u.CommitLogOffset
		}
	}
	if len(eq.deferred.units) > 0 {
		oldest = min(oldest, eq.deferred.units[0].CommitLogOffset)
	}
	for n := range eq.restores.found {
		oldest = min(oldest, eq.restores.found[n].item.LogOffset)
	}
	return oldest
}

// lagMs returns how long the next record has been in the timer queue.
func (eq *enqueuer) lagMs(now int64) int64 {
	q := eq.records.queue()
	if q == nil || eq.state.queueOffset >= q.Max() {
		return 0
	}
	stored, ok := eq.store.StoreTimestamp(q, eq.state.queueOffset)
	if !ok {
		return 0
	}
	return max(0, now-clock.FromWall(eq.clock, stored))
}

// canCheckpoint returns nil if queueOffset alone separates the enqueued records from the rest.
func (eq *enqueuer) canCheckpoint() error {
	if eq.partial != noOffset {
		return errPartial
	}
	if len(eq.deferred.units)+len(eq.restores.found) > 0 {
		return errDeferred
	}
	return nil
}

// nextRetry returns the time of the next retry, or never.
func (eq *enqueuer) nextRetry(now int64) (at int64) {
	at = never
	if eq.retry.Failures > 0 {
		at = max(eq.retry.At, now+1)
	}
	if len(eq.deferred.units) > 0 {
		at = min(at, max(eq.deferred.retry.At, now+1))
	}
	if len(eq.restores.found) > 0 {
		at = min(at, max(eq.restores.retry.At, now+1))
	}
	return at
}

// clampOffset moves queueOffset into the queue's bounds after data was deleted.
func (eq *enqueuer) clampOffset(q *store.ConsumeQueue) {
	lowest, highest := q.Min(), q.Max()
	if eq.state.queueOffset >= lowest && eq.state.queueOffset <= highest {
		return
	}
	eq.log.WithFields(logrus.Fields{"offset": eq.state.queueOffset, "min": lowest, "max": highest}).
		Warn("timer queue offset is out of range; continuing at the nearest valid offset")
	eq.state.queueOffset = min(max(eq.state.queueOffset, lowest), highest)
	eq.state.version++
}

func (eq *enqueuer) enqueueBatch(q *store.ConsumeQueue, end, now int64) (taken int, err error) {
	room := min(end-eq.state.queueOffset, enqueueBatchSize)
	n, err := q.Units(eq.state.queueOffset, eq.units[:room])
	if err != nil {
		return 0, err
	}
	eq.later = 0
	defer eq.keepFirstFar(eq.state.version)
	for ; taken < n; taken++ {
		if err := eq.enqueueUnit(q, &eq.units[taken], now); err != nil {
			return taken, err
		}
		eq.state.queueOffset++
		eq.state.version++
	}
	return taken, nil
}

// enqueueUnit enqueues, defers or counts as lost the next record of the timer queue.
func (eq *enqueuer) enqueueUnit(q *store.ConsumeQueue, u *store.Unit, now int64) error {
	if at := eq.state.queueOffset; eq.store.Suspect(q, at, *u) {
		checked, err := eq.store.CheckUnit(q, at, *u)
		if err != nil && !eq.records.removes(u.CommitLogOffset, u.Size) {
			return eq.unreadable(u, err)
		}
		*u = checked
	}
	// This process has just written or checked the record, and the delivery checks it again.
	if err := eq.enqueueRead(eq.store.Peek, u, now); err != nil && !eq.deferRecord(u, now, err) {
		return err
	}
	return nil
}

// unreadable counts a record as lost, or returns the error if a replica may still supply it.
func (eq *enqueuer) unreadable(u *store.Unit, err error) error {
	if errors.Is(err, store.ErrRepairing) {
		return err
	}
	eq.records.countLost(u.CommitLogOffset, err)
	return nil
}

// keepFirstFar keeps the results of firstFar if only later messages were added since a version. On a virtual clock
// every batch would otherwise cause a scan of the first far day.
func (eq *enqueuer) keepFirstFar(since int64) {
	for _, tl := range eq.state.timelines {
		if tl.farVersion == since && eq.state.version == since+eq.later {
			tl.farVersion = eq.state.version
		}
	}
}

// enqueueRecord enqueues, parks or counts as lost one record. An error means that it must be retried.
func (eq *enqueuer) enqueueRecord(u *store.Unit, now int64) error {
	return eq.enqueueRead(eq.records.readForEntry, u, now)
}

// enqueueRead is enqueueRecord with a custom read function.
func (eq *enqueuer) enqueueRead(read func(offset int64, size int32) (store.Slice, error), u *store.Unit, now int64) (err error) {
	defer func() {
		if p := recover(); p != nil {
			eq.records.countLost(u.CommitLogOffset, store.FaultOf(p))
			err = nil
		}
	}()
	slice, err := read(u.CommitLogOffset, u.Size)
	if err != nil {
		return eq.unreadable(u, err)
	}
	defer slice.Release()
	item := wheel.Item{Record: slice.Bytes}
	item.LogOffset, item.Size = u.CommitLogOffset, u.Size
	if taken, err := eq.enqueueFast(&item, now); taken || err != nil {
		return err
	}
	v, err := message.Parse(slice.Bytes)
	if err != nil {
		eq.records.countLost(u.CommitLogOffset, err)
		return nil
	}
	p, reason := parseRecord(&v, eq.records.precisionMs)
	if (eq.replaying() && eq.deliveredByRocketMQ(v.Properties)) || (!p.unrolled && eq.rolls.repeats(&v, eq.rocketMQReadMs)) {
		return nil
	}
	if reason != "" {
		return eq.parkInvalid(&v, u.CommitLogOffset, reason)
	}
	if isNamed(v.Properties) {
		return eq.names.enqueue(&v, &p, item.LogOffset, func() error { return eq.enqueueParsed(&v, &p, &item, now) })
	}
	return eq.enqueueParsed(&v, &p, &item, now)
}

func (eq *enqueuer) enqueueParsed(v *message.View, p *timerRecord, item *wheel.Item, now int64) error {
	switch {
	case p.supersedes != nil:
		return undeferrable(eq.enqueueSuperseding(v, p, item, now))
	case p.cancels != nil:
		if err := eq.names.recalled(p); err != nil {
			return err
		}
		return eq.enqueueCancel(v, p, item)
	}
	if err := eq.enqueueMessage(v, p, item, now); err != nil {
		return err
	}
	if _, moved := firstdue.Of(v.Properties); moved { // it comes from another broker group or an undo
		eq.updateRescheduled(v, p)
	}
	return nil
}

// enqueueFast handles the common record, whose timer properties come first, without parsing the rest. It returns
// false for other records and for invalid entries.
func (eq *enqueuer) enqueueFast(item *wheel.Item, now int64) (taken bool, err error) {
	if eq.replaying() {
		return false, nil
	}
	var record message.Outline
	if !record.Parse(item.Record) {
		return false, nil
	}
	due, realTopic, ok := message.PendingFirst(record.Properties)
	if !ok {
		return false, nil
	}
	err = eq.enqueueAt(due, realTopic, item, now)
	if errors.Is(err, wheel.ErrInvalid) {
		return false, nil
	}
	if err == nil && due.Ms >= eq.state.timelines.of(due.Wall).far {
		eq.later++
	}
	return err == nil, err
}

// enqueueMessage enqueues a message, or parks it if its entry is invalid.
func (eq *enqueuer) enqueueMessage(v *message.View, p *timerRecord, item *wheel.Item, now int64) error {
	err := eq.enqueueAt(p.due, p.realTopic, item, now)
	if errors.Is(err, wheel.ErrInvalid) {
		return eq.parkInvalid(v, item.LogOffset, err.Error())
	}
	return err
}

// enqueueAt adds a message with its due time, unless it was delivered before the start.
func (eq *enqueuer) enqueueAt(due message.Due, realTopic []byte, item *wheel.Item, now int64) error {
	if eq.state.delivered.has(item.LogOffset) {
		return nil
	}
	t := eq.state.topics.OfBytes(realTopic)
	item.Due, item.Topic = due.Ms, uint16(hashOfCount(t))
	if err := eq.addMessage(eq.state.timelines.of(due.Wall), slotOf(due.Ms), item); err != nil {
		return err
	}
	t.Pending++
	t.Stats.enqueued(due.Ms-eq.state.timelines.of(due.Wall).now(now), now)
	return nil
}

// deliveredByRocketMQ reports whether RocketMQ both accepted and delivered a record.
func (eq *enqueuer) deliveredByRocketMQ(props []byte) bool {
	if _, own := message.DueOf(props); own || eq.rocketMQReadMs == 0 {
		return false
	}
	out, ok := message.TimerOutOf(props)
	return ok && out < eq.rocketMQReadMs
}

// addMessage adds a message to a timeline, and to its bucket if that is loaded.
func (eq *enqueuer) addMessage(tl *timeline, slot int64, item *wheel.Item) error {
	if slot < tl.wheel.LowWatermark() {
		slot = eq.reopen(tl, slot)
	}
	if err := eq.add(tl, slot, item); err != nil {
		return err
	}
	switch b := tl.bucketFor(slot); {
	case b == nil:
	case b.loading:
		b.arrivals = append(b.arrivals, clampDue(item.Entry, b))
	default:
		eq.records.add(b, &wheel.Item{Entry: clampDue(item.Entry, b)})
		eq.state.loaded++
	}
	return nil
}

// reopen returns the second for a message whose own second counts as done.
func (eq *enqueuer) reopen(tl *timeline, slot int64) int64 {
	if eq.following.Load() || (eq.opts.Standby && eq.replaying()) {
		tl.rewind(slot * 1000) // it may have been open on the master, whose cancels name it
	} else {
		tl.rewind(tl.now(eq.clock.NowMillis())) // the wall clock may have been set back since the last pass
	}
	return max(slot, tl.wheel.LowWatermark())
}

// add stores an entry. It returns errFarNoSpace if the entry should be deferred.
func (eq *enqueuer) add(tl *timeline, slot int64, item *wheel.Item) error {
	far := slot >= tl.wheel.NearEnd()
	if far && len(eq.deferred.units) > 0 && !eq.deferred.retrying {
		return errFarNoSpace
	}
	err := eq.write(tl, slot, item)
	if far && errors.Is(err, region.ErrNoSpace) {
		return errors.Join(errFarNoSpace, err)
	}
	return err
}

// write adds an entry to the timer files. If a mapped file faults, because it was truncated or its disk fails, write
// abandons the file and retries in a new one.
func (eq *enqueuer) write(tl *timeline, slot int64, item *wheel.Item) (err error) {
	defer func() {
		p := recover()
		if p == nil {
			return
		}
		fault := store.FaultOf(p)
		record, unread := copyRecord(item.Record)
		if unread != nil {
			panic(p) // the commit log faulted, not the timer file
		}
		eq.log.WithError(fault).WithFields(logrus.Fields{"timeline": tl.name, "second": slot}).
			Error("cannot write a timer file; switching to a new file")
		tl.wheel.Rotate(slot)
		defer store.CatchFault(&err)
		err = tl.wheel.Add(item.Entry, slot, record)
	}()
	return tl.wheel.Add(item.Entry, slot, item.Record)
}

// copyRecord copies a mapped record and turns a fault into an error.
func copyRecord(b []byte) (record []byte, err error) {
	defer store.CatchFault(&err)
	return slices.Clone(b), nil
}

// parkInvalid parks a timer record that can never be delivered.
func (eq *enqueuer) parkInvalid(v *message.View, commitLogOffset int64, reason string) error {
	if eq.state.delivered.has(commitLogOffset) {
		return nil
	}
	if eq.following.Load() {
		eq.log.WithFields(logrus.Fields{"commitLogOffset": commitLogOffset, "reason": reason}).
			Warn("skipping an invalid timer record; the master will handle it")
		return nil
	}
	eq.copier.Make(v, commitLogOffset)
	eq.copier.Record.QueueID = max(eq.copier.Record.QueueID, 0)
	return eq.park(&eq.copier.Record, "invalid timer record: "+strings.TrimPrefix(reason, "timer: "))
}
