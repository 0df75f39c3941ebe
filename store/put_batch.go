package store

import (
	"github.com/wheelmq/wheelmq/internal/model/recordcrc"
	"github.com/wheelmq/wheelmq/message"
)

// PutBatch is like Put for the records of one request; see message.SameBatch. It stores all or none, in one log file
// and with consecutive queue offsets, which it sets in recs. The result is the first record's. maxMessageSize limits
// the sum of the bodies.
func (s *Store) PutBatch(recs []message.Record, done Completion) (PutResult, bool) {
	total, light, status := s.measureBatch(recs)
	if status != PutOK {
		return s.illegal(status), false
	}
	queue := s.queueToPut(&recs[0])
	if queue == nil {
		return s.illegal(MessageIllegal), false
	}
	var header message.Header
	header.PrepareBatch(recs)
	result, queue := s.putBatch(queue, &header, recs, total, light, done)
	if !result.OK() {
		return result, false
	}
	if !s.afterPut(result.CommitLogOffset) {
		return result, done != nil
	}
	s.arrived(queue, &recs[0], recs[1:])
	if light {
		eachLightUnit(recs, s.notifyLight)
	}
	return result, false
}

// measureBatch checks the records, sets their sizes and tags, and returns the room that they need and whether one
// names light queues.
func (s *Store) measureBatch(recs []message.Record) (total int, light bool, _ Status) {
	if len(recs) == 0 || !InQueue(recs[0].SysFlag) {
		return 0, false, MessageIllegal
	}
	first, bodies := &recs[0], 0
	s.fillHost(first)
	first.Checksum = false // a reused record may have it set, and it is not part of the fixed size
	fixed := message.EncodedLen(first) - len(first.Body) - len(first.Properties)
	for i := range recs {
		rec := &recs[i]
		if status := s.checkContent(rec); status != PutOK {
			return 0, false, status
		}
		s.fillHost(rec)
		if !message.SameBatch(first, rec) {
			return 0, false, MessageIllegal
		}
		room, status := measureLight(rec)
		if status != PutOK {
			return 0, false, status
		}
		if s.involvesChecksum(rec) && !s.planChecksum(rec, room) {
			return 0, false, PropertiesSizeExceeded
		}
		light = light || rec.Light
		s.fillTags(rec)
		size := fixed + len(rec.Body) + len(rec.Properties)
		if rec.Checksum {
			size += recordcrc.Room(rec.Properties)
		}
		rec.Size = int32(size)
		total += size + room
		bodies += len(rec.Body)
	}
	if int64(bodies) > s.maxBody.Load() || int64(total+message.BlankLength) > s.commitLog.fileSize {
		return 0, false, MessageIllegal
	}
	return total, light, PutOK
}

func (s *Store) putBatch(
	queue *ConsumeQueue, header *message.Header, recs []message.Record, total int, light bool, done Completion,
) (result PutResult, _ *ConsumeQueue) {
	first := &recs[0]
	s.mu.Lock()
	defer s.unlock(&result)
	if light && s.light.full() {
		return lightRefusal, queue
	}
	queue, buf, at, status := s.beginPut(queue, total, len(recs), first.Internal)
	if status != PutOK {
		return s.refused(status), queue
	}
	if light {
		defer s.assignBatch(recs, at)()
	}
	end := at
	for i := range recs {
		rec := &recs[i]
		rec.StoreTimestamp = s.lastStamp
		rec.CommitLogOffset = end
		rec.QueueOffset = queue.next + int64(i)
		end += int64(rec.Size)
	}
	header.EncodeBatch(buf, recs)
	queue.next += int64(len(recs))
	s.commitLog.end.Store(end)
	s.puts.Add(int64(len(recs)))
	s.putSize.Add(end - at)
	if s.Waits() {
		for i := range recs {
			s.publish(queue, &recs[i], unitOfRecord(&recs[i]))
		}
	} else {
		queue.putBatch(recs)
		if light {
			eachLightUnit(recs, s.publishLight)
		}
		s.published.Store(end)
	}
	result = resultOf(first, first.Size)
	s.awaitCommit(done, result, first.Internal)
	return result, queue
}

// putBatch publishes the units of consecutive records at once. Their space is reserved, and no unit is pending.
func (q *ConsumeQueue) putBatch(recs []message.Record) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.gone {
		return
	}
	var room []byte
	for i := range recs {
		if !q.direct {
			q.appendTail(unitOfRecord(&recs[i]))
			continue
		}
		if len(room) == 0 {
			at := recs[i].QueueOffset * UnitSize
			f := q.fileOf(at)
			room = f.b[at-f.start:]
		}
		encodeUnit(room, unitOfRecord(&recs[i]))
		room = room[UnitSize:]
	}
	q.advance(recs[0].QueueOffset + int64(len(recs)))
}
