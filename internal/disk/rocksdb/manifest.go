package rocksdb

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// Tags of a version edit.
const (
	tagComparator       = 1
	tagLogNumber        = 2
	tagNextFile         = 3
	tagLastSequence     = 4
	tagCompactCursor    = 5
	tagDeletedFile      = 6
	tagPreviousLog      = 9
	tagMinLogToKeep     = 10
	tagNewFile          = 103
	tagColumnFamily     = 200
	tagAddColumnFamily  = 201
	tagDropColumnFamily = 202
	tagMaxColumnFamily  = 203
	tagAtomicGroup      = 300
	tagIgnorable        = 1 << 13 // a flag: the value has a length and may be skipped

	endOfFileFields = 1
)

// noFamily is the number of a column family that the manifest has not added.
const noFamily = math.MaxUint64

// A manifest names the files that count. Others are left over and may hold deleted users or old passwords.
type manifest struct {
	logNumber uint64 // earlier logs are obsolete
	tables    map[uint64]tableInfo
	ours      bool // written by Write

	familyName string // of the column family that counts
	family     uint64 // its number

	edits int    // read so far
	group []edit // the edits of an atomic group that is not complete
}

// tableInfo is what the manifest says of a table. Its keys and range deletions lie in [from, to).
type tableInfo struct {
	number   uint64
	from, to string
}

// edit is one record of the manifest.
type edit struct {
	family, logNumber uint64
	added             []tableInfo
	deleted           []uint64
	adds, drops       bool
	familyName        string
	remaining         uint64 // edits of its atomic group
}

func encodeEdit(logNumber uint64) []byte {
	edit := appendText([]byte{tagComparator}, "leveldb.BytewiseComparator")
	edit = binary.AppendUvarint(append(edit, tagLogNumber), logNumber)
	edit = binary.AppendUvarint(append(edit, tagNextFile), logNumber+2)
	return append(edit, tagLastSequence, 0)
}

// add applies a record. The edits of an atomic group count only together.
func (m *manifest) add(record []byte) error {
	e, err := decodeEdit(&decoder{rest: record})
	if err != nil {
		return err
	}
	m.edits++
	m.ours = m.edits == 1 && bytes.Equal(record, encodeEdit(e.logNumber))
	m.group = append(m.group, e)
	if e.remaining > 0 {
		return nil
	}
	for _, e := range m.group {
		m.apply(e)
	}
	m.group = nil
	return nil
}

// apply ignores the edits of other column families.
func (m *manifest) apply(e edit) {
	if e.adds && e.familyName == m.familyName {
		m.family = e.family
	}
	if e.family != m.family {
		return
	}
	if e.drops {
		m.family = noFamily
		clear(m.tables)
		return
	}
	m.logNumber = max(m.logNumber, e.logNumber)
	for _, number := range e.deleted {
		delete(m.tables, number)
	}
	for _, table := range e.added {
		m.tables[table.number] = table
	}
}

// ordered returns the tables by their first key.
func (m *manifest) ordered() []tableInfo {
	return slices.SortedFunc(maps.Values(m.tables), func(a, b tableInfo) int { return strings.Compare(a.from, b.from) })
}

func decodeEdit(d *decoder) (e edit, err error) {
	for d.more() {
		switch tag := d.uvarint(); tag {
		case tagLogNumber:
			e.logNumber = d.uvarint()
		case tagDeletedFile:
			d.uvarint() // level
			e.deleted = append(e.deleted, d.uvarint())
		case tagNewFile:
			e.added = append(e.added, newFile(d))
		case tagColumnFamily:
			e.family = d.uvarint()
		case tagAddColumnFamily:
			e.adds, e.familyName = true, d.text()
		case tagDropColumnFamily:
			e.drops = true
		case tagAtomicGroup:
			e.remaining = d.uvarint()
		case tagCompactCursor:
			_, _ = d.uvarint(), d.text()
		case tagNextFile, tagLastSequence, tagPreviousLog, tagMinLogToKeep, tagMaxColumnFamily:
			d.uvarint()
		default:
			if tag != tagComparator && tag&tagIgnorable == 0 {
				d.fail(fmt.Errorf("unsupported manifest tag %d", tag))
			}
			d.text()
		}
	}
	return e, d.err
}

// newFile consumes the description of a table.
func newFile(d *decoder) tableInfo {
	_, number, _ := d.uvarint(), d.uvarint(), d.uvarint() // level, number, size
	smallest, largest := d.bytes(), d.bytes()
	_, _ = d.uvarint(), d.uvarint() // range of sequence numbers
	for d.more() && d.uvarint() != endOfFileFields {
		d.text()
	}
	var first, last entry
	if !first.setKey(smallest) || !last.setKey(largest) {
		d.fail(errTruncated)
	}
	table := tableInfo{number: number, from: string(first.key), to: string(last.key)}
	if last.kind != kindRangeDelete {
		table.to += "\x00" // only the end of a range is exclusive
	}
	return table
}
