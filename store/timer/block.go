package timer

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
)

// A block holds entries of one second in the timer log, big-endian:
//
//	CRC-32C u4, magic u2, entries u2, second i8, position of the previous block i8 or -1
//	entries, 16 bytes each
//	trailer: the topic of each entry u2, CRC-32C u4
//
// The first checksum ends before the trailer, and the second one continues it. Blocks are found by position only, so releases
// that do not know the trailer never see it. Behind one of their blocks the second checksum fails, and the topics are unknown.
const (
	blockEntries = 64
	blockHeader  = 24
	blockMagic   = 0x5742 // "WB"
	// entrySize is the size of a near entry: ms from the start of its slot i2, flags u2, record size i4, log offset i8.
	entrySize = 16
	topicSize = 2
	maxBlock  = blockHeader + blockEntries*(entrySize+topicSize) + crc32.Size
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// entryList is a list of encoded near entries.
type entryList struct {
	entries []byte
	topics  []byte // empty if they are unknown
}

func (l entryList) len() int { return len(l.entries) / entrySize }

// blockSize returns the size of the block for a list that has its topics.
func (l entryList) blockSize() int { return blockHeader + len(l.entries) + len(l.topics) + crc32.Size }

// set encodes entry i. It clamps a due time that is too far in the past for an i2.
func (l entryList) set(i int, e Entry, slot int64) {
	b := l.entries[i*entrySize:][:entrySize]
	binary.BigEndian.PutUint16(b, uint16(min(max(e.Due-slot*1000, math.MinInt16), math.MaxInt16)))
	binary.BigEndian.PutUint16(b[2:], uint16(e.Flags))
	binary.BigEndian.PutUint32(b[4:], uint32(e.Size))
	binary.BigEndian.PutUint64(b[8:], uint64(e.LogOffset))
	binary.BigEndian.PutUint16(l.topics[i*topicSize:], e.Topic)
}

// pop removes and returns the first entry.
func (l *entryList) pop(slot int64) Entry {
	b := l.entries[:entrySize]
	l.entries = l.entries[entrySize:]
	e := Entry{
		Due:       slot*1000 + int64(int16(binary.BigEndian.Uint16(b))),
		Flags:     Flags(binary.BigEndian.Uint16(b[2:])),
		Size:      int32(binary.BigEndian.Uint32(b[4:])),
		LogOffset: int64(binary.BigEndian.Uint64(b[8:])),
	}
	if len(l.topics) > 0 {
		e.Topic, l.topics = binary.BigEndian.Uint16(l.topics), l.topics[topicSize:]
	}
	return e
}

func (l entryList) clone() entryList {
	b := append(append(make([]byte, 0, len(l.entries)+len(l.topics)), l.entries...), l.topics...)
	return entryList{b[:len(l.entries)], b[len(l.entries):]}
}

// putBlock writes a block to b.
func putBlock(b []byte, second, prev int64, l entryList) {
	end := blockHeader + len(l.entries)
	binary.BigEndian.PutUint16(b[4:], blockMagic)
	binary.BigEndian.PutUint16(b[6:], uint16(l.len()))
	binary.BigEndian.PutUint64(b[8:], uint64(second))
	binary.BigEndian.PutUint64(b[16:], uint64(prev))
	copy(b[blockHeader:], l.entries)
	sum := crc32.Checksum(b[4:end], castagnoli)
	binary.BigEndian.PutUint32(b, sum)
	copy(b[end:], l.topics)
	binary.BigEndian.PutUint32(b[end+len(l.topics):], crc32.Update(sum, castagnoli, l.topics))
}

// readBlock returns the entries of the block at the start of b and the position of the previous block. The error
// wraps ErrDamaged unless b holds a valid block of that second.
func readBlock(b []byte, second int64) (l entryList, prev int64, err error) {
	if err := pagefault.Try(func() error { pagefault.Touch(b[:min(len(b), maxBlock)]); return nil }); err != nil {
		return l, 0, fmt.Errorf("%w: %w", ErrDamaged, err) // the commit log restores the entries
	}
	if len(b) < blockHeader {
		return l, 0, fmt.Errorf("%w: block truncated to %d bytes", ErrDamaged, len(b))
	}
	n := int(binary.BigEndian.Uint16(b[6:]))
	end := blockHeader + n*entrySize
	if binary.BigEndian.Uint16(b[4:]) != blockMagic || n == 0 || n > blockEntries || end > len(b) {
		return l, 0, fmt.Errorf("%w: invalid block header", ErrDamaged)
	}
	sum := crc32.Checksum(b[4:end], castagnoli)
	if sum != binary.BigEndian.Uint32(b) {
		return l, 0, fmt.Errorf("%w: block checksum mismatch", ErrDamaged)
	}
	if got := int64(binary.BigEndian.Uint64(b[8:])); got != second {
		return l, 0, fmt.Errorf("%w: block belongs to second %d", ErrDamaged, got)
	}
	l.entries = b[blockHeader:end]
	if trailer, size := b[end:], n*topicSize; len(trailer) >= size+crc32.Size &&
		crc32.Update(sum, castagnoli, trailer[:size]) == binary.BigEndian.Uint32(trailer[size:]) {
		l.topics = trailer[:size]
	}
	return l, int64(binary.BigEndian.Uint64(b[16:])), nil
}
