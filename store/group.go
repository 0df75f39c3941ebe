package store

import (
	"runtime/debug"
	"slices"

	"github.com/wheelmq/wheelmq/internal/model/recordcrc"
	"github.com/wheelmq/wheelmq/message"
)

const (
	// These limits ensure that a Group holds the append lock for only tens of microseconds, unless one record is larger.
	groupRecords = 128
	groupBytes   = 128 << 10
	// groupKept limits the buffer that an empty Group retains.
	groupKept = 1 << 20
)

// Group collects independent records of any topics and queues for one acquisition of the append lock. It is reusable
// and not safe for concurrent use.
type Group struct {
	encoded []byte
	members []member
	queues  []*ConsumeQueue // the members' queues
	clients bool            // not all records are Internal
	light   bool            // a record names light queues
	stamp   int64           // store timestamp, ms
	last    *message.Record // see StandFor
}

// member is one record of a Group.
type member struct {
	at, size  int // in encoded, bytes
	queue     int // index into queues
	indexed   bool
	checksum  bool
	lightRoom int   // see measureLight
	offset    int64 // queue offset
	unit      Unit
}

// Len returns the number of records.
func (g *Group) Len() int { return len(g.members) }

// Result returns the position of record i after PutGroup has stored it.
func (g *Group) Result(i int) PutResult {
	m := &g.members[i]
	return PutResult{QueueOffset: m.offset, CommitLogOffset: m.unit.CommitLogOffset, StoreTimestamp: g.stamp, Size: m.unit.Size}
}

// StandFor makes PutGroup act like a Put of the record that was collected last: that record gets its position, and the
// completion is called only if that record is stored.
func (g *Group) StandFor(last *message.Record) { g.last = last }

// settleLast returns the completion for a put that has stored the given number of records.
func (g *Group) settleLast(stored int, done Completion) Completion {
	if g.last == nil {
		return done
	}
	if stored < len(g.members) {
		return nil
	}
	res := g.Result(stored - 1)
	g.last.QueueOffset, g.last.CommitLogOffset = res.QueueOffset, res.CommitLogOffset
	g.last.StoreTimestamp, g.last.Size = res.StoreTimestamp, res.Size
	return done
}

// Full reports whether the group should be put now. The limit is soft.
func (g *Group) Full() bool { return len(g.members) >= groupRecords || len(g.encoded) >= groupBytes }

// Reset empties the group.
func (g *Group) Reset() {
	clear(g.queues)
	g.encoded = g.encoded[:0]
	g.members = g.members[:0]
	g.queues = g.queues[:0]
	g.clients = false
	g.light = false
	g.last = nil
	if cap(g.encoded) > groupKept {
		g.encoded = nil
	}
}

// Collect validates a record and copies it into g. Any status but PutOK is permanent.
func (s *Store) Collect(g *Group, rec *message.Record) Status {
	if status := s.checkContent(rec); status != PutOK {
		return status
	}
	s.fillHost(rec)
	room, status := measureLight(rec)
	if status != PutOK {
		return status
	}
	if s.involvesChecksum(rec) && !s.planChecksum(rec, room) {
		return PropertiesSizeExceeded
	}
	size := message.EncodedLen(rec)
	if size+room > s.maxRecordSize(rec) {
		return MessageIllegal
	}
	queue := g.indexOf(rec)
	if queue < 0 {
		added := s.queueToPut(rec)
		if added == nil {
			return MessageIllegal
		}
		queue, g.queues = len(g.queues), append(g.queues, added)
	}
	at := len(g.encoded)
	g.encoded = slices.Grow(g.encoded, size)
	rec.QueueOffset = 0
	rec.CommitLogOffset = 0
	rec.StoreTimestamp = 0
	message.Encode(g.encoded[at:at+size], rec)
	if !rec.TagsKnown {
		rec.TagsCode = s.opts.TagsCode(rec.Topic, rec.Properties)
	}
	g.encoded = g.encoded[:at+size]
	g.members = append(g.members, member{
		at: at, size: size, queue: queue, indexed: InQueue(rec.SysFlag), unit: Unit{Size: int32(size), TagsCode: rec.TagsCode},
		lightRoom: room, checksum: rec.Checksum,
	})
	g.light = g.light || rec.Light
	g.clients = g.clients || !rec.Internal
	return PutOK
}

// indexOf returns the index of a record's queue in g.queues, or -1.
func (g *Group) indexOf(rec *message.Record) int {
	return slices.IndexFunc(g.queues, func(q *ConsumeQueue) bool { return q.queueID == rec.QueueID && q.topic == rec.Topic })
}

// PutGroup appends the records of g in order until one is rejected, and returns how many it stored. result belongs to the
// rejected record or else the last. If pending, done is called once for all; see Put.
func (s *Store) PutGroup(g *Group, done Completion) (stored int, result PutResult, pending bool) {
	stored = s.putGroup(g, done, &result)
	if stored == 0 {
		return 0, result, false
	}
	if !s.afterPut(g.members[0].unit.CommitLogOffset) {
		return stored, result, done != nil
	}
	for i := range g.members[:stored] {
		if m := &g.members[i]; m.indexed {
			s.notify(g.queues[m.queue], m.offset, m.unit)
		}
	}
	g.eachLightUnit(stored, s.notifyLight)
	return stored, result, false
}

func (s *Store) putGroup(g *Group, done Completion, result *PutResult) (stored int) {
	s.mu.Lock()
	defer func() {
		defer s.mu.Unlock()
		if s.breakOnFault(recover()) {
			// Recovery finds the records that reached the log.
			stored, *result = 0, s.refused(ServiceNotAvailable)
		}
	}()
	debug.SetPanicOnFault(true)
	if status := s.admit(!g.clients); status != PutOK {
		*result = s.refused(status)
		return 0
	}
	s.takeStamp()
	g.stamp = s.lastStamp
	if s.appendWhole(g) {
		stored = len(g.members)
	}
	for ; stored < len(g.members); stored++ {
		m := &g.members[stored]
		if m.lightRoom > 0 && s.light.full() {
			*result = lightRefusal
			break
		}
		queue, buf, at, status := s.makeRoom(g.queues[m.queue], m.size+m.lightRoom, 1, !g.clients)
		if status != PutOK {
			*result = s.refused(status)
			break
		}
		g.queues[m.queue] = queue
		if m.lightRoom > 0 {
			s.appendLightMember(g, m, buf, at)
		} else {
			s.appendMembers(g, g.members[stored:stored+1], buf, at)
		}
	}
	if s.opts.MemoryUse != nil {
		for _, m := range g.members[:stored] {
			s.noteWaiting(g.queues[m.queue].topic, m.size, !g.clients)
		}
	}
	if stored > 0 {
		if stored == len(g.members) {
			*result = g.Result(stored - 1)
		}
		s.publishGroup(g, stored)
		s.awaitCommit(g.settleLast(stored, done), g.Result(stored-1), !g.clients)
	}
	return stored
}

// appendWhole appends all records in one piece, if that needs no new file and no queue space. Caller holds mu.
func (s *Store) appendWhole(g *Group) bool {
	if len(g.members) == 0 || g.light || !s.commitLog.fits(len(g.encoded)) {
		return false
	}
	for _, q := range g.queues {
		if q.gone || q.leaving || !q.hasRoom(len(g.members)) {
			return false
		}
	}
	_, buf, at, status := s.makeRoom(g.queues[0], len(g.encoded), 0, !g.clients)
	if status == PutOK {
		s.appendMembers(g, g.members, buf, at)
	}
	return status == PutOK
}

// appendMembers puts consecutive members into buf, which is the space reserved for them at the log's end. Caller holds mu.
func (s *Store) appendMembers(g *Group, members []member, buf []byte, at int64) {
	from := members[0].at
	for i := range members {
		m := &members[i]
		m.offset, m.unit.CommitLogOffset = 0, at+int64(m.at-from)
		if m.indexed {
			m.offset = g.queues[m.queue].next
			g.queues[m.queue].next++
		}
		message.Patch(g.encoded[m.at:], m.offset, m.unit.CommitLogOffset, s.lastStamp)
		if m.checksum {
			recordcrc.Write(g.encoded[m.at:m.at+m.size], 0)
		}
	}
	message.CopyRecords(buf, g.encoded[from:])
	s.commitLog.end.Store(at + int64(len(buf)))
	s.puts.Add(int64(len(members)))
	s.putSize.Add(int64(len(buf)))
}

// publishGroup makes the first records of a group readable, or hands them to the group commit.
// Caller holds mu.
func (s *Store) publishGroup(g *Group, stored int) {
	if s.Waits() {
		for i := range g.members[:stored] {
			m := &g.members[i]
			w := pendingRecord{unit: m.unit, offset: m.offset, light: m.lightRoom > 0}
			if m.indexed {
				w.queue = g.queues[m.queue]
			}
			s.pending = append(s.pending, w)
		}
		return
	}
	for i, q := range g.queues {
		q.putMembers(g.members[:stored], i)
	}
	g.eachLightUnit(stored, s.publishLight)
	last := &g.members[stored-1].unit
	s.published.Store(last.CommitLogOffset + int64(last.Size))
}

// putMembers publishes the members whose queue index is number. Their offsets are consecutive, so only the first can
// follow a gap, and the others become readable together.
func (q *ConsumeQueue) putMembers(members []member, number int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.gone {
		return
	}
	end := int64(0)
	for i := range members {
		m := &members[i]
		if m.queue != number || !m.indexed {
			continue
		}
		// The space is reserved, so neither call can fail.
		if end == 0 {
			_ = q.publish(m.offset, m.unit)
		} else {
			_ = q.write(m.offset, m.unit)
		}
		end = m.offset + 1
	}
	if end > q.max.Load() {
		q.advance(end)
	}
}
