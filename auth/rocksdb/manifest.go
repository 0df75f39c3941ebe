package rocksdb

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
)

// Tags of a version edit.
const (
	tagComparator      = 1
	tagLogNumber       = 2
	tagNextFile        = 3
	tagLastSequence    = 4
	tagDeletedFile     = 6
	tagPreviousLog     = 9
	tagMinLogToKeep    = 10
	tagNewFile         = 103
	tagColumnFamily    = 200
	tagAddColumnFamily = 201
	tagMaxColumnFamily = 203
	tagAtomicGroup     = 300
	tagIgnorable       = 1 << 13 // a flag: the value has a length and may be skipped

	endOfFileFields = 1
)

// noFamily is the number of a column family that the manifest has not added.
const noFamily = math.MaxUint64

// A manifest names the files that count. Others are left over and may hold deleted users or old passwords.
type manifest struct {
	logNumber uint64 // earlier logs are obsolete
	tables    map[uint64]bool
	ours      bool // written by Write

	familyName string // of the column family that counts
	family     uint64 // its number
}

func encodeManifest(logNumber uint64) []byte {
	edit := appendText([]byte{tagComparator}, "leveldb.BytewiseComparator")
	edit = binary.AppendUvarint(append(edit, tagLogNumber), logNumber)
	edit = binary.AppendUvarint(append(edit, tagNextFile), logNumber+2)
	return encodeLog(append(edit, tagLastSequence, 0))
}

func (m *manifest) decode(data []byte) error {
	edits, err := decodeLog(data, true)
	if err != nil {
		return err
	}
	for _, edit := range edits {
		if err := m.apply(&decoder{rest: edit}); err != nil {
			return err
		}
	}
	m.ours = bytes.Equal(data, encodeManifest(m.logNumber))
	return nil
}

// apply applies one edit. The edits of other column families do not count.
func (m *manifest) apply(d *decoder) error {
	var family, logNumber uint64
	var added, deleted []uint64
	var adds bool
	for d.more() {
		switch tag := d.uvarint(); tag {
		case tagLogNumber:
			logNumber = d.uvarint()
		case tagDeletedFile:
			d.uvarint() // level
			deleted = append(deleted, d.uvarint())
		case tagNewFile:
			added = append(added, newFile(d))
		case tagColumnFamily:
			family = d.uvarint()
		case tagAddColumnFamily:
			adds = d.text() == m.familyName
		case tagNextFile, tagLastSequence, tagPreviousLog, tagMinLogToKeep, tagMaxColumnFamily, tagAtomicGroup:
			d.uvarint()
		default:
			if tag != tagComparator && tag&tagIgnorable == 0 {
				d.fail(fmt.Errorf("unsupported manifest tag %d", tag))
			}
			d.text()
		}
	}
	if adds {
		m.family = family
	}
	if d.err != nil || family != m.family {
		return d.err
	}
	m.logNumber = max(m.logNumber, logNumber)
	for _, number := range deleted {
		delete(m.tables, number)
	}
	for _, number := range added {
		m.tables[number] = true
	}
	return nil
}

// newFile consumes the description of a table and returns its number.
func newFile(d *decoder) uint64 {
	_, number, _ := d.uvarint(), d.uvarint(), d.uvarint() // level, number, size
	_, _ = d.text(), d.text()                             // range of keys
	_, _ = d.uvarint(), d.uvarint()                       // range of sequence numbers
	for d.more() && d.uvarint() != endOfFileFields {
		d.text()
	}
	return number
}
