package timer

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
)

// A far record begins at a multiple of 8 bytes of its extent, big-endian:
//
//	magic u2, flags u2, CRC-32C u4, due ms i8, log offset i8, size i4, slot minus due second i4
//	the record's stored bytes, zeros up to the next multiple of 8
//
// The checksum covers the bytes after it. Its seed mixes the first four bytes, the extent's id and the position,
// so a record is valid only where it was written.
const (
	farHeader = 32
	farMagic  = 0x5746 // "WF"
	farAlign  = 8
)

// farRecord is a decoded far record; b aliases the extent.
type farRecord struct {
	Entry
	slot int64
	b    []byte // with its header
}

func (s *farRecord) record() []byte { return s.b[farHeader : farHeader+int(s.Size)] }

// farSize returns the bytes that a record takes in an extent.
func farSize(size int) int64 {
	return (farHeader + int64(size) + farAlign - 1) &^ (farAlign - 1)
}

// putFar encodes a record into b, which has the length given by farSize.
func putFar(b []byte, e *Entry, slot int64, record []byte, id uint64, pos int64) {
	binary.BigEndian.PutUint16(b, farMagic)
	binary.BigEndian.PutUint16(b[2:], uint16(e.Flags))
	binary.BigEndian.PutUint64(b[8:], uint64(e.Due))
	binary.BigEndian.PutUint64(b[16:], uint64(e.LogOffset))
	binary.BigEndian.PutUint32(b[24:], uint32(e.Size))
	binary.BigEndian.PutUint32(b[28:], uint32(slot-secondOf(e.Due)))
	clear(b[farHeader+copy(b[farHeader:], record):])
	binary.BigEndian.PutUint32(b[4:], farChecksum(b, id, pos))
}

// moveFar copies a valid record to b and computes the checksum for its new position.
func moveFar(b []byte, s *farRecord, id uint64, pos int64) {
	copy(b, s.b)
	binary.BigEndian.PutUint32(b[4:], farChecksum(b, id, pos))
}

func farChecksum(b []byte, id uint64, pos int64) uint32 {
	place := (id+1)*0x9E3779B97F4A7C15 ^ uint64(pos)*0xC2B2AE3D27D4EB4F
	return crc32.Update(binary.BigEndian.Uint32(b)^uint32(place>>32)^uint32(place), castagnoli, b[8:])
}

// slotFits reports whether the header can encode the entry's slot.
func slotFits(e *Entry, slot int64) bool {
	late := slot - secondOf(e.Due)
	return late >= math.MinInt32 && late <= math.MaxInt32
}

// secondOf returns ms/1000, rounded down.
func secondOf(ms int64) int64 {
	if ms < 0 {
		return (ms - 999) / 1000
	}
	return ms / 1000
}

// readFarHeader decodes a header into s and returns the record's total size, or 0 if the header is invalid.
func readFarHeader(b []byte, s *farRecord) int64 {
	if binary.BigEndian.Uint16(b) != farMagic {
		return 0
	}
	s.Flags = Flags(binary.BigEndian.Uint16(b[2:]))
	s.Due = int64(binary.BigEndian.Uint64(b[8:]))
	s.LogOffset = int64(binary.BigEndian.Uint64(b[16:]))
	s.Size = int32(binary.BigEndian.Uint32(b[24:]))
	s.slot = secondOf(s.Due) + int64(int32(binary.BigEndian.Uint32(b[28:])))
	if s.Size <= 0 || s.LogOffset < 0 || s.slot < 0 || s.slot > maxSecond {
		return 0
	}
	return farSize(int(s.Size))
}

// validFar reports whether b is the record that was written at this position.
func validFar(b []byte, id uint64, pos int64) bool {
	return binary.BigEndian.Uint32(b[4:]) == farChecksum(b, id, pos)
}

// source is a range of records in an extent.
type source struct {
	extent    extent
	id        uint64
	from, to  int64
	count     int64 // expected records
	below     int64 // records at or above this log offset are void
	sorted    bool  // a run, which has coverages; a segment has maxLog instead
	coverages coverages
	maxLog    int64
	// inLogOrder means that the records are in log order, except those added again after damage.
	inLogOrder bool
	// ofHourRun means that the records are by second, and within one in the order that manyRecords describes.
	ofHourRun bool
}

func (s *source) cursor() *cursor {
	return &cursor{x: &s.extent, id: s.id, pos: s.from, end: s.to, below: s.below, unmapBehind: true}
}

// cursor reads the records in a range of an extent. It skips damage by trying every aligned position.
type cursor struct {
	x        *extent
	id       uint64
	pos, end int64
	// Records whose log offset is at least below are skipped.
	below int64
	// unmapBehind unmaps each chunk after reading it.
	unmapBehind bool
	// skipHoles skips the ranges of a sparse file that were never written.
	skipHoles bool

	found, cut int64 // records returned; records skipped because of below
	onDamage   func(pos, n int64)
	failed     error // a mapping error, not damage
}

// next reads the next valid record into s. The record is usable until its chunk is unmapped, which with unmapBehind
// is the next call. It returns false at the end or after a mapping error.
func (c *cursor) next(s *farRecord) bool {
	defer pagefault.Arm().Catch(&c.failed)
	bad := int64(-1)
	for c.pos < c.end && c.failed == nil {
		if c.unmapBehind && c.pos >= c.x.at+c.x.chunk {
			c.x.unmapBefore(c.pos)
		}
		n := c.check(c.pos, s)
		if n == 0 {
			if bad < 0 {
				bad = c.pos
			}
			c.skip()
			continue
		}
		c.report(bad, c.pos)
		bad = -1
		c.pos += n
		if s.LogOffset < c.below {
			c.found++
			return true
		}
		c.cut++
	}
	c.report(bad, c.end)
	return false
}

// check reads the record at pos and returns its size, or 0 if it is invalid.
func (c *cursor) check(pos int64, s *farRecord) int64 {
	if c.end-pos < farHeader {
		return 0
	}
	head, err := c.x.view(pos, farHeader)
	if err != nil {
		c.fail(err)
		return 0
	}
	n := readFarHeader(head, s)
	if n == 0 || n > c.end-pos {
		return 0
	}
	if s.b, err = c.x.view(pos, n); err != nil {
		c.fail(err)
		return 0
	}
	if !validFar(s.b, c.id, pos) {
		return 0
	}
	return n
}

// skip advances to the next aligned magic number.
func (c *cursor) skip() {
	c.pos += farAlign
	for c.pos < c.end && c.failed == nil {
		if err := c.x.use(c.pos); err != nil {
			c.fail(err)
			c.pos = (c.pos/c.x.chunk + 1) * c.x.chunk
			continue
		}
		end := min(c.end, c.x.at+int64(len(c.x.b)))
		if c.skipHoles {
			end = c.written(end)
		}
		for ; c.pos < end; c.pos += farAlign {
			if binary.BigEndian.Uint16(c.x.b[c.pos-c.x.at:]) == farMagic {
				return
			}
		}
	}
}

// fail records err unless it reports damage.
func (c *cursor) fail(err error) {
	if !errors.Is(err, ErrDamaged) {
		c.failed = err
	}
}

func (c *cursor) report(from, to int64) {
	if from >= 0 && to > from && c.onDamage != nil {
		c.onDamage(from, to-from)
	}
}

// written advances to the next written range and returns its end, capped at end.
func (c *cursor) written(end int64) int64 {
	from, to := c.x.maps[c.x.at/c.x.chunk].Written(int(c.pos - c.x.at))
	c.pos = min(c.x.at+int64(from), end) &^ (farAlign - 1)
	return min(c.x.at+int64(to), end)
}
