package store

import (
	"bytes"
	"errors"
	"strconv"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/model/recordcrc"
	"github.com/wheelmq/wheelmq/message"
)

var errLightBehind = errors.New("the buffered light queue entries have not been written to disk")

// measureLight sets rec.Light, and returns by how many bytes the record's offsets in light queues may make it grow.
func measureLight(rec *message.Record) (room int, _ Status) {
	rec.Light = false
	if rec.Ordinary || rec.OnlyTimer || !bytes.Contains(rec.Properties, lightPropertyPrefix) || !entersLight(rec.Topic, rec.SysFlag) {
		return 0, PutOK
	}
	names, named := message.PropertyGet(rec.Properties, lightname.PropertyNames)
	if !named {
		return 0, PutOK
	}
	count := 0
	for ; len(names) > 0; count++ {
		var name []byte
		name, names, _ = bytes.Cut(names, comma)
		if len(name) > lightname.MaxLength || count == lightname.MaxPerRecord {
			return 0, MessageIllegal
		}
	}
	const separators = 2
	room = len(lightname.PropertyOffsets) + separators + count*(maxOffsetDigits+1)
	if len(rec.Properties)+room > message.MaxPropertiesLength {
		return 0, PropertiesSizeExceeded
	}
	rec.Light = true
	return room, PutOK
}

// lightRefusal is the result of a put while the table is full. A deletion is taken even then.
var lightRefusal = PutResult{Status: ServiceNotAvailable, Reason: errLightBehind.Error()}

func (l *lightQueues) full() bool {
	table := l.table.Load()
	return table != nil && table.Full()
}

// assignLight takes the next offsets of the queues that a record names, for a record at a log offset. It appends the
// properties with these offsets to s.light.properties and returns them. Caller holds mu, and must publish the record.
func (s *Store) assignLight(properties []byte, at int64) []byte {
	l := &s.light
	from := len(l.properties)
	b := message.PropertyRemove(l.properties, properties, lightname.PropertyOffsets)
	b = append(append(b, lightname.PropertyOffsets...), 1)
	stored := clock.FromWall(s.opts.Clock, s.lastStamp)
	l.mu.Lock()
	defer l.mu.Unlock()
	names, _ := message.PropertyGet(properties, lightname.PropertyNames)
	for len(names) > 0 {
		var name []byte
		name, names, _ = bytes.Cut(names, comma)
		offset := int64(-1)
		if lightname.Is(name) {
			offset = l.takeOffset(name, at, stored)
		}
		b = append(strconv.AppendInt(b, offset, 10), ',')
	}
	b[len(b)-1] = 2
	l.properties = b
	return b[from:]
}

// takeOffset returns the offset of the record at a log offset in a queue. Caller holds mu.
func (l *lightQueues) takeOffset(name []byte, at, stored int64) int64 {
	hash := hashOfBytes(name)
	ahead, waiting := l.ahead[hash]
	if waiting && ahead.at == at {
		return ahead.next - 1 // the record repeats the name
	}
	if !waiting {
		ahead.name = l.names.of(name)
		if e := l.entries.find(hash); e != nil {
			ahead.next = e.max
		}
	}
	l.ahead[hash] = lightAhead{name: ahead.name, at: at, next: ahead.next + 1, stored: stored}
	return ahead.next
}

// appendLight is append for a record that names light queues. Caller holds mu.
func (s *Store) appendLight(buf []byte, at int64, header *message.Header, rec *message.Record, queue *ConsumeQueue) Unit {
	sent := rec.Properties
	defer func() { rec.Properties = sent }()
	s.light.properties = s.light.properties[:0]
	rec.Properties = s.assignLight(sent, at)
	return s.append(buf, at, header, rec, queue)
}

// assignBatch gives places in light queues, and final sizes, to the records of a batch that begins at a log offset. restore
// gives the records their original properties back. Caller holds mu.
func (s *Store) assignBatch(recs []message.Record, at int64) (restore func()) {
	sent := make([][]byte, len(recs))
	s.light.properties = s.light.properties[:0]
	for i := range recs {
		rec := &recs[i]
		sent[i] = rec.Properties
		if rec.Light {
			rec.Properties = s.assignLight(sent[i], at)
			rec.Size = int32(message.EncodedLen(rec))
		}
		at += int64(rec.Size)
	}
	return func() {
		for i := range recs {
			recs[i].Properties = sent[i]
		}
	}
}

// appendLightMember is appendMembers for one member that names light queues. Caller holds mu.
func (s *Store) appendLightMember(g *Group, m *member, buf []byte, at int64) {
	var v message.View
	_ = v.Parse(g.encoded[m.at:]) // Collect has encoded it
	queue := g.queues[m.queue]
	var rec message.Record
	v.Readdress(&rec, queue.topic, queue.queueID, recordcrc.Trim(v.Properties))
	rec.Checksum = m.checksum
	rec.PreparedTransactionOffset = v.PreparedTransactionOffset
	rec.TagsCode = m.unit.TagsCode
	var header message.Header
	header.Prepare(&rec)
	m.unit = s.appendLight(buf, at, &header, &rec, queue)
	m.offset = rec.QueueOffset
}

// eachLightUnit visits the units of the stored records that name light queues.
func eachLightUnit(recs []message.Record, visit func(Unit)) {
	for i := range recs {
		if recs[i].Light {
			visit(unitOfRecord(&recs[i]))
		}
	}
}

// eachLightUnit visits the units of those of the first n members that name light queues.
func (g *Group) eachLightUnit(n int, visit func(Unit)) {
	for i := 0; g.light && i < n; i++ {
		if m := &g.members[i]; m.lightRoom > 0 {
			visit(m.unit)
		}
	}
}
