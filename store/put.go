package store

import (
	"bytes"
	"errors"
	"math"
	"runtime/debug"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store/region"
)

// queueToPut returns the queue of a record, or nil if the record can have none. Only a new queue needs its name checked.
func (s *Store) queueToPut(rec *message.Record) *ConsumeQueue {
	queue := s.queues.lookUp(rec.Topic, rec.QueueID)
	if queue == nil && validQueue(rec) {
		return s.queues.findOrCreate(rec.Topic, rec.QueueID)
	}
	return queue
}

func validQueue(rec *message.Record) bool {
	fits := len(rec.Topic) <= message.MaxTopicLength || (len(rec.Topic) <= math.MaxUint8 && message.IsDerived(rec.Topic))
	return fits && rec.QueueID >= 0 && validName(rec.Topic)
}

func (s *Store) checkContent(rec *message.Record) Status {
	if !rec.Internal && int64(len(rec.Body)) > s.maxBody.Load() {
		return MessageIllegal
	}
	return CheckContent(rec)
}

// CheckContent rejects a body or properties that are invalid in any store, regardless of maxMessageSize.
func CheckContent(rec *message.Record) Status {
	switch {
	case len(rec.Body) == 0:
		return MessageIllegal
	case len(rec.Properties) > message.MaxPropertiesLength:
		return PropertiesSizeExceeded
	case !rec.Internal && bytes.IndexByte(rec.Properties, 0) >= 0:
		return PropertiesHaveNUL
	}
	return PutOK
}

// maxRecordSize returns the size limit of a record. maxMessageSize does not apply to the broker's copies, which may
// have been accepted under a higher limit.
func (s *Store) maxRecordSize(rec *message.Record) int {
	room := int(s.commitLog.fileSize) - message.BlankLength
	if rec.Internal {
		return room
	}
	return min(room, int(s.maxBody.Load())+recordOverhead)
}

// illegal returns the result for an invalid record.
func (s *Store) illegal(status Status) PutResult {
	return PutResult{Status: status, MaxBody: int(s.maxBody.Load())}
}

// validName reports whether a topic is safe as a directory name.
func validName(topic string) bool {
	for i := range len(topic) {
		if c := topic[i]; c == '/' || c == '\\' || c == 0 {
			return false
		}
	}
	return topic != "" && topic != "." && topic != ".."
}

// InQueue reports whether a record gets a queue unit. Prepared and rollback records do not.
func InQueue(sysFlag int32) bool {
	kind := sysFlag & message.SysFlagTransactionMask
	return kind != message.SysFlagPrepared && kind != message.SysFlagRollback
}

// Put appends one record. The second result, pending, is true if the store Waits and done is not nil: done then
// receives the final result. The record is not readable before the disk and the replicas have it.
func (s *Store) Put(rec *message.Record, done Completion) (PutResult, bool) {
	// Validate, measure and checksum the record first, to keep that work out of the append lock.
	if status := s.checkContent(rec); status != PutOK {
		return s.illegal(status), false
	}
	s.fillHost(rec)
	room, status := measureLight(rec)
	if status != PutOK {
		return s.illegal(status), false
	}
	if s.involvesChecksum(rec) && !s.planChecksum(rec, room) {
		return s.illegal(PropertiesSizeExceeded), false
	}
	size := message.EncodedLen(rec) + room
	if size > s.maxRecordSize(rec) {
		return s.illegal(MessageIllegal), false
	}
	queue := s.queueToPut(rec)
	if queue == nil {
		return s.illegal(MessageIllegal), false
	}
	s.fillTags(rec)
	var header message.Header
	header.Prepare(rec)
	result, queue := s.putOne(queue, &header, rec, size, done)
	if !result.OK() {
		return result, false
	}
	// If the record must wait for the disk or the replicas, the group commit announces its arrival instead.
	if !s.afterPut(result.CommitLogOffset) {
		return result, done != nil
	}
	s.arrived(queue, rec, nil)
	if rec.Light {
		s.notifyLight(unitOfRecord(rec))
	}
	return result, false
}

// afterPut wakes the background goroutines and reports whether the put at a log offset is already readable.
func (s *Store) afterPut(offset int64) (readable bool) {
	awaited := s.announce()
	if offset >= s.waitsFrom.Load() {
		s.wakeCommit(awaited)
		return false
	}
	s.index.offer(s.published.Load())
	s.wakeFlush()
	return true
}

func (s *Store) putOne(
	queue *ConsumeQueue, header *message.Header, rec *message.Record, size int, done Completion,
) (result PutResult, _ *ConsumeQueue) {
	s.mu.Lock()
	defer s.unlock(&result)
	if rec.Light && s.light.full() {
		return lightRefusal, queue
	}
	queue, buf, at, status := s.beginPut(queue, size, 1, rec.Internal)
	if status != PutOK {
		return s.refused(status), queue
	}
	var unit Unit
	if rec.Light {
		unit = s.appendLight(buf, at, header, rec, queue)
	} else {
		unit = s.append(buf, at, header, rec, queue)
	}
	result = resultOf(rec, unit.Size)
	s.publish(queue, rec, unit)
	s.awaitCommit(done, result, rec.Internal)
	return result, queue
}

// unlock, when deferred, releases the append lock and turns a memory fault into a rejection.
func (s *Store) unlock(result *PutResult) {
	defer s.mu.Unlock()
	if s.breakOnFault(recover()) {
		*result = s.refused(ServiceNotAvailable)
	}
}

func unitOfRecord(rec *message.Record) Unit {
	return Unit{CommitLogOffset: rec.CommitLogOffset, Size: rec.Size, TagsCode: rec.TagsCode}
}

func (s *Store) fillTags(rec *message.Record) {
	if !rec.Ordinary && !rec.OnlyTimer {
		rec.TagsCode = s.opts.TagsCode(rec.Topic, rec.Properties)
	}
}

func resultOf(rec *message.Record, size int32) PutResult {
	return PutResult{
		QueueOffset: rec.QueueOffset, CommitLogOffset: rec.CommitLogOffset, StoreTimestamp: rec.StoreTimestamp, Size: size,
	}
}

func (s *Store) fillHost(rec *message.Record) {
	if !rec.StoreHost.IsValid() {
		rec.StoreHost = s.opts.StoreHost
	}
}

// beginPut reserves space, so that the rest of the put cannot fail, and takes the store timestamp. Only internal
// records may use the reserve of a full disk. Caller holds mu.
func (s *Store) beginPut(queue *ConsumeQueue, size, n int, internal bool) (*ConsumeQueue, []byte, int64, Status) {
	debug.SetPanicOnFault(true)
	if status := s.admit(internal); status != PutOK {
		return nil, nil, 0, status
	}
	queue, buf, at, status := s.makeRoom(queue, size, n, internal)
	if status == PutOK {
		s.takeStamp()
		if s.opts.MemoryUse != nil {
			s.noteWaiting(queue.topic, size, internal)
		}
	}
	return queue, buf, at, status
}

// admit returns PutOK if the store currently accepts such records. Caller holds mu.
func (s *Store) admit(internal bool) (status Status) {
	status, s.refusal = s.roleRefusal(internal)
	if s.commitLog.end.Load() >= s.measureAt && !s.measureMemory(internal) {
		return ServiceNotAvailable
	}
	if s.closed || s.broken.Load() != nil || (!internal && s.full.Load() != nil) {
		return ServiceNotAvailable
	}
	return status
}

// makeRoom reserves size bytes in the log and n units in the queue, and replaces a deleted queue. Caller holds mu.
func (s *Store) makeRoom(queue *ConsumeQueue, size, n int, internal bool) (*ConsumeQueue, []byte, int64, Status) {
	switch {
	case queue.gone:
		queue = s.queues.findOrCreate(queue.topic, queue.queueID)
	case queue.leaving:
		return nil, nil, 0, TopicLeaving
	}
	var err error
	if !internal {
		err = s.commitLog.requireSpare()
	}
	if err == nil {
		err = s.ensure(queue, n, internal)
	}
	var buf []byte
	var at int64
	// The log comes last: a roll moves the log's end, and only a record publishes that end.
	if err == nil {
		buf, at, err = s.commitLog.reserve(size)
	}
	if err != nil {
		return nil, nil, 0, s.noRoom(queue, err)
	}
	s.failing = false
	return queue, buf, at, PutOK
}

// refused returns the result of a rejected put with its reason. Caller holds mu.
func (s *Store) refused(status Status) PutResult {
	res := PutResult{Status: status}
	switch err := s.Writable(); {
	case status == TopicLeaving:
		res.Reason = "the topic is being deleted"
	case err == nil && s.refusal != nil:
		res.Reason = s.refusal.Error()
	case status != ServiceNotAvailable:
	case err != nil:
		res.Reason = err.Error()
	case s.full.Load() != nil:
		res.Reason = s.fullReason()
	}
	return res
}

// ensure reserves queue space. For internal records it frees the reserve as needed.
func (s *Store) ensure(queue *ConsumeQueue, n int, internal bool) error {
	if !internal {
		return queue.ensure(n)
	}
	return s.withReserve(func() error { return queue.ensure(n) })
}

func (s *Store) noRoom(queue *ConsumeQueue, err error) Status {
	if errors.Is(err, region.ErrNoSpace) {
		s.noSpace(err)
		return ServiceNotAvailable
	}
	if !s.failing {
		s.opts.Log.WithError(err).WithField("topic", queue.topic).Error("cannot create a file for the next record")
	}
	s.failing = true
	return CreateMappedFileFailed
}

// append copies one record to the log's end. Caller holds mu.
func (s *Store) append(buf []byte, at int64, header *message.Header, rec *message.Record, queue *ConsumeQueue) Unit {
	rec.StoreTimestamp = s.lastStamp
	rec.CommitLogOffset = at
	rec.QueueOffset = 0
	if InQueue(rec.SysFlag) {
		rec.QueueOffset = queue.next
		queue.next++
	}
	size := header.Encode(buf, rec)
	s.commitLog.end.Store(at + int64(size))
	s.puts.Add(1)
	s.putSize.Add(int64(size))
	rec.Size = int32(size)
	return unitOfRecord(rec)
}

// publish makes a record readable or queues it for the group commit. The log's end must already cover it. Caller
// holds mu.
func (s *Store) publish(queue *ConsumeQueue, rec *message.Record, unit Unit) {
	if s.Waits() {
		if !InQueue(rec.SysFlag) {
			queue = nil
		}
		s.pending = append(s.pending, pendingRecord{queue: queue, unit: unit, offset: rec.QueueOffset, light: rec.Light})
		return
	}
	if InQueue(rec.SysFlag) {
		// beginPut reserved the space, so this cannot fail.
		_ = queue.put(rec.QueueOffset, unit)
	}
	if rec.Light {
		s.publishLight(unit)
	}
	s.published.Store(unit.CommitLogOffset + int64(unit.Size))
}

// arrived calls OnArrival for a record and the rest of its batch.
func (s *Store) arrived(queue *ConsumeQueue, rec *message.Record, rest []message.Record) {
	if InQueue(rec.SysFlag) && s.opts.OnArrival != nil {
		s.opts.OnArrival(Arrival{
			Topic: queue.topic, QueueID: queue.queueID, Offset: rec.QueueOffset, Unit: unitOfRecord(rec),
			Attended: rec.Attended, rest: rest,
		})
	}
}

func (s *Store) notify(queue *ConsumeQueue, offset int64, unit Unit) {
	if s.opts.OnArrival != nil {
		s.opts.OnArrival(Arrival{Topic: queue.topic, QueueID: queue.queueID, Offset: offset, Unit: unit})
	}
}

// Results is a Completion that forwards to a channel, which needs room for every result.
type Results chan PutResult

// PutDone implements Completion.
func (r Results) PutDone(res PutResult) { r <- res }
