package store

import (
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/wheelmq/wheelmq/internal/disk/keytable"
)

// The first byte of a key in the table of light queues. docs/internals/formats.md describes the rows.
const (
	keyOfDeleted = 'd' // the log offset of the deletion, the name: the queue's last row
	keyOfQueue   = 'n' // the name: a lightRow
	keyOfUnit    = 'u' // a lightID, the offset: a unit
)

var errLightRow = fmt.Errorf("%w: a row in %s is invalid", keytable.ErrDamaged, LightDir)

// lightRow is what the table holds of a queue.
type lightRow struct {
	lightEntry       // without the hash
	last       int64 // no record of the queue begins after this log offset
}

func (r *lightRow) appendTo(b []byte) []byte {
	for _, n := range [...]int64{r.born, int64(r.id().index), r.min, r.max - r.min, r.stored(), int64(r.oldest + 1), r.last - r.born} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

func decodeLightRow(b []byte) (r lightRow, err error) {
	var n [7]int64
	if !readNumbers(b, n[:]) {
		return r, errLightRow
	}
	r.born = n[0]
	r.min, r.max = n[2], n[2]+n[3]
	r.storedAndIndex = n[4]<<16 | int64(uint16(n[1]))
	r.oldest = uint32(n[5]) - 1
	r.last = r.born + n[6]
	return r, nil
}

// readNumbers reports whether b holds exactly the varints that fill numbers.
func readNumbers(b []byte, numbers []int64) bool {
	for i := range numbers {
		number, size := binary.Uvarint(b)
		if size <= 0 {
			return false
		}
		numbers[i], b = int64(number), b[size:]
	}
	return len(b) == 0
}

// ascendLightRows visits the rows of the queues from a name on.
func ascendLightRows(snapshot *keytable.Snapshot, from string, visit func(name []byte, row lightRow) bool) error {
	return ascendRows(snapshot, append([]byte{keyOfQueue}, from...), func(key []byte, row lightRow) bool {
		return visit(key[1:], row)
	})
}

// ascendRows visits the rows from a key on that have the same first byte.
func ascendRows(snapshot *keytable.Snapshot, from []byte, visit func(key []byte, row lightRow) bool) (invalid error) {
	err := snapshot.Ascend(from, func(key, value []byte) bool {
		if key[0] != from[0] {
			return false
		}
		var row lightRow
		row, invalid = decodeLightRow(value)
		return invalid == nil && visit(key, row)
	})
	if err != nil {
		return err
	}
	return invalid
}

func appendDeletedKey(b []byte, at int64, name []byte) []byte {
	return append(binary.BigEndian.AppendUint64(append(b, keyOfDeleted), uint64(at)), name...)
}

// deletedKeyLength is the length of such a key before the name.
const deletedKeyLength = 9

// appendUnitKey keeps the units of a queue together and in order.
func (id lightID) appendUnitKey(b []byte, offset int64) []byte {
	b = binary.BigEndian.AppendUint64(append(b, keyOfUnit), uint64(id.born))
	b = binary.AppendUvarint(b, uint64(id.index))
	length := (bits.Len64(uint64(offset)) + 7) / 8
	b = append(b, byte(length))
	for i := length - 1; i >= 0; i-- {
		b = append(b, byte(offset>>(8*i)))
	}
	return b
}

func appendLightUnit(b []byte, u Unit) []byte {
	b = binary.AppendUvarint(b, uint64(u.CommitLogOffset))
	b = binary.AppendUvarint(b, uint64(u.Size))
	return binary.AppendVarint(b, u.TagsCode)
}

func decodeLightUnit(b []byte) (Unit, error) {
	var n [3]int64
	if !readNumbers(b, n[:]) {
		return Unit{}, errLightRow
	}
	return Unit{CommitLogOffset: n[0], Size: int32(n[1]), TagsCode: int64(uint64(n[2])>>1) ^ -(n[2] & 1)}, nil
}

// obsolete reports whether a row belongs to a part of the log that is deleted. The units of a deleted queue stay as long
// as their records, because a cut of the log may bring the queue back.
func (l *lightQueues) obsolete(key, value []byte) bool {
	switch key[0] {
	case keyOfUnit:
		u, err := decodeLightUnit(value)
		return err == nil && u.CommitLogOffset < l.floor.Load()
	case keyOfDeleted:
		return len(key) >= deletedKeyLength && int64(binary.BigEndian.Uint64(key[1:])) < l.floor.Load()
	}
	return false
}

// putRow saves an entry. Caller holds mu.
func (l *lightQueues) putRow(name []byte, e *lightEntry, last int64) {
	row := lightRow{*e, last}
	l.key, l.value = append(append(l.key[:0], keyOfQueue), name...), row.appendTo(l.value[:0])
	l.table.Load().Put(l.key, l.value)
}

// add enters a queue into memory. Caller holds mu.
func (l *lightQueues) add(name []byte, hash lightHash, e lightEntry) *lightEntry {
	l.countName(name, 1)
	return l.entries.add(hash, e)
}

// remove drops a queue from memory and from the table. Caller holds mu.
func (l *lightQueues) remove(name []byte, hash lightHash) {
	l.countName(name, -1)
	l.entries.remove(hash)
	l.key = append(append(l.key[:0], keyOfQueue), name...)
	l.table.Load().Delete(l.key)
}
