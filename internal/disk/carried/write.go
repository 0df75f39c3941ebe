package carried

import (
	"hash/crc32"
	"slices"

	"github.com/wheelmq/wheelmq/message"
)

// A Builder collects the records of one file. The zero value is empty.
type Builder struct {
	entries, records []byte
	keys             []uint64 // a hash, then the number of its record
	topics           []Topic
	numbers          map[string]int // into topics
	earliest, latest int64
}

// Empty reports whether no record was added.
func (w *Builder) Empty() bool { return len(w.entries) == 0 }

// Add copies a record, which may be damaged. Log offsets must rise.
func (w *Builder) Add(topic string, logOffset int64, record []byte) {
	number, known := w.numbers[topic]
	if !known {
		if w.numbers == nil {
			w.numbers = make(map[string]int)
		}
		number = len(w.topics)
		w.numbers[topic] = number
		w.topics = append(w.topics, Topic{Name: topic, First: logOffset})
	}
	w.topics[number].Last = logOffset
	w.topics[number].Bytes += int64(len(record))
	var v message.View
	if v.Parse(record) == nil {
		w.index(&v)
	}
	w.entries = be.AppendUint64(w.entries, uint64(logOffset))
	w.entries = be.AppendUint32(w.entries, uint32(len(w.records)))
	w.entries = be.AppendUint32(w.entries, uint32(number))
	w.records = append(w.records, record...)
}

// index notes the time and the keys of the next record.
func (w *Builder) index(v *message.View) {
	if w.Empty() {
		w.earliest = v.StoreTimestamp
	}
	w.earliest, w.latest = min(w.earliest, v.StoreTimestamp), max(w.latest, v.StoreTimestamp)
	add := func(key []byte) {
		if len(key) > 0 {
			w.keys = append(w.keys, uint64(keyHash(v.Topic, key))<<32|uint64(len(w.entries)/entrySize))
		}
	}
	keys := message.PropertyIndexKeys(v.Properties)
	add(keys.UniqKey)
	add(keys.Tags)
	for key, rest := []byte(nil), keys.Keys; len(rest) > 0; add(key) {
		key, rest = message.NextKey(rest)
	}
}

// Bytes returns the content of the file.
func (w *Builder) Bytes() []byte {
	slices.Sort(w.keys)
	w.keys = slices.Compact(w.keys)
	var topics []byte
	for _, t := range w.topics {
		topics = be.AppendUint64(topics, uint64(t.First))
		topics = be.AppendUint64(topics, uint64(t.Last))
		topics = be.AppendUint32(topics, uint32(t.Bytes))
		topics = be.AppendUint16(topics, uint16(len(t.Name)))
		topics = append(topics, t.Name...)
	}
	size := HeaderSize + len(w.entries) + len(w.keys)*keySize + len(topics) + len(w.records)
	b := append(make([]byte, 0, size), magic...)
	b = be.AppendUint32(b, 0) // the checksum
	b = be.AppendUint32(b, uint32(len(w.entries)/entrySize))
	b = be.AppendUint32(b, uint32(len(w.keys)))
	b = be.AppendUint32(b, uint32(len(topics)))
	b = be.AppendUint64(b, uint64(size))
	b = be.AppendUint64(b, uint64(w.earliest))
	b = be.AppendUint64(b, uint64(w.latest))
	b = append(b, w.entries...)
	for _, key := range w.keys {
		b = be.AppendUint64(b, key)
	}
	b = append(b, topics...)
	be.PutUint32(b[len(magic):], crc32.Checksum(b[checkedAt:], castagnoli))
	return append(b, w.records...)
}
