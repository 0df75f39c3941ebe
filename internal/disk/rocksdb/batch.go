package rocksdb

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
)

// Kinds of entries in batches and tables.
const (
	kindDelete       = 0
	kindPut          = 1
	kindSingleDelete = 7
	kindRangeDelete  = 15
)

// withoutFamily translates the kinds that a batch follows with the number of a column family.
var withoutFamily = map[uint64]uint64{4: kindDelete, 5: kindPut, 8: kindSingleDelete, 14: kindRangeDelete}

const batchHeader = 12 // sequence number, count

// afterTables is above the sequence number of every entry in a table.
const afterTables = 1 << 56

// memtable holds what the write-ahead logs say about one column family.
type memtable struct {
	family   uint64
	sequence uint64
	newest   map[string]*entry
	ranges   []deletedRange
}

func newMemtable(family uint64) *memtable {
	return &memtable{family: family, sequence: afterTables, newest: make(map[string]*entry)}
}

// apply applies a batch.
func (m *memtable) apply(batch []byte) error {
	d := decoder{rest: batch}
	for d.take(batchHeader); d.more(); {
		kind, family := d.uvarint(), uint64(0)
		if plain, ok := withoutFamily[kind]; ok {
			kind, family = plain, d.uvarint()
		}
		key := d.bytes()
		var value []byte
		switch kind {
		case kindPut, kindRangeDelete:
			value = d.bytes()
		case kindDelete, kindSingleDelete:
		default:
			return fmt.Errorf("unsupported batch entry of kind %d", kind)
		}
		if family == m.family {
			m.add(byte(kind), key, value)
		}
	}
	return d.err
}

func (m *memtable) add(kind byte, key, value []byte) {
	m.sequence++
	if kind == kindRangeDelete {
		m.ranges = append(m.ranges, deletedRange{from: string(key), to: string(value), sequence: m.sequence})
		return
	}
	e := m.newest[string(key)]
	if e == nil {
		e = &entry{key: bytes.Clone(key)}
		m.newest[string(key)] = e
	}
	e.kind, e.sequence = kind, m.sequence
	e.value = append(e.value[:0], value...)
}

func (m *memtable) cursor() cursor {
	return &sortedEntries{slices.SortedFunc(maps.Values(m.newest), compareEntries)}
}

// sortedEntries is a cursor over entries in memory.
type sortedEntries struct{ rest []*entry }

func (s *sortedEntries) next() (e *entry, _ error) {
	if len(s.rest) > 0 {
		e, s.rest = s.rest[0], s.rest[1:]
	}
	return e, nil
}

func (*sortedEntries) close() {}

func encodeBatch(values map[string]string) []byte {
	batch := binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(nil, 1), uint32(len(values)))
	for _, key := range slices.Sorted(maps.Keys(values)) {
		batch = appendText(appendText(append(batch, kindPut), key), values[key])
	}
	return batch
}
