package store

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/wheelmq/wheelmq/store/region"
)

const (
	indexHeaderSize = 40
	indexSlotSize   = 4
	indexUnitSize   = 20
)

// indexGeometry is how many slots and units an index file has. Unit 0 is never used.
type indexGeometry struct{ slots, units uint32 }

func (g indexGeometry) size() int64 {
	return indexHeaderSize + int64(g.slots)*indexSlotSize + int64(g.units)*indexUnitSize
}

func (g indexGeometry) valid() bool { return validIndexNums(int(g.slots), int(g.units)) }

// validIndexNums reports whether a geometry is valid. RocketMQ maps less than 2 GB.
func validIndexNums(slots, units int) bool {
	if slots < 1 || units < 2 || slots > math.MaxInt32 || units > math.MaxInt32 {
		return false
	}
	return indexGeometry{uint32(slots), uint32(units)}.size() <= math.MaxInt32
}

// indexHeader is the start of an index file.
type indexHeader struct {
	beginTimestamp, endTimestamp int64  // store timestamps of the first and last record, ms
	beginOffset, endOffset       int64  // their log offsets
	usedSlots                    uint32 // non-empty slots
	next                         uint32 // the unit to be written next
}

// indexFile is one mapped file of the index: a hash table of log offsets, in RocketMQ's
// format. Layout, big-endian:
//
//	header  beginTimestamp i8, endTimestamp i8, beginPhyOffset i8, endPhyOffset i8, used slots i4, next unit i4
//	slots   i4 each: the newest unit whose hash leads here, 0 for none
//	units   key hash i4, log offset i8, seconds since beginTimestamp i4, the slot's previous unit i4
//
// Units are in log order. Reads terminate and stay within the file even if it is damaged.
type indexFile struct {
	name   string // its creation time
	region region.Region
	b      []byte
	indexGeometry
	head     indexHeader
	reserved int  // end of the reserved space
	dirty    bool // has unsynced changes
	closed   bool
	unlinked []uint32 // the slots of the newest units, which link has not seen yet
	// reciprocal is 2^64 / slots, rounded up. It spares put a division, which took a quarter of its time.
	reciprocal uint64
	edition    edition
}

// indexHash makes a Java hash non-negative as RocketMQ does, for which the lowest is 0. A branch on the sign would
// be guessed wrong for every other key.
func indexHash(javaHash int32) uint32 { return uint32(max(javaHash, -javaHash) & math.MaxInt32) }

func (f *indexFile) full() bool { return f.head.next >= f.units }

func (f *indexFile) slot(hash uint32) []byte {
	at := indexHeaderSize + int(hash%f.slots)*indexSlotSize
	return f.b[at : at+indexSlotSize : at+indexSlotSize]
}

func (f *indexFile) unit(n uint32) indexUnit { return f.b[f.unitAt(n):][:indexUnitSize] }

func (f *indexFile) unitAt(n uint32) int64 {
	return indexHeaderSize + int64(f.slots)*indexSlotSize + int64(n)*indexUnitSize
}

// indexUnit is one entry of an index file.
type indexUnit []byte

func (u indexUnit) hash() uint32     { return binary.BigEndian.Uint32(u) }
func (u indexUnit) offset() int64    { return int64(binary.BigEndian.Uint64(u[4:])) }
func (u indexUnit) seconds() int32   { return int32(binary.BigEndian.Uint32(u[12:])) }
func (u indexUnit) previous() uint32 { return binary.BigEndian.Uint32(u[16:]) }

// seconds converts a store timestamp to a unit's time field.
func (h *indexHeader) seconds(timestamp int64) int32 {
	return int32(min(max((timestamp-h.beginTimestamp)/1000, 0), math.MaxInt32))
}

// put adds keys of one record, which only link makes findable. The caller has checked that they fit and has reserved space.
func (f *indexFile) put(offset, timestamp int64, hashes ...uint32) {
	be, h := binary.BigEndian, &f.head
	if h.next == 1 {
		h.beginOffset, h.beginTimestamp = offset, timestamp
	}
	if f.reciprocal == 0 {
		f.reciprocal = math.MaxUint64/uint64(f.slots) + 1
	}
	seconds := uint32(h.seconds(timestamp))
	units := f.b[f.unitAt(h.next):]
	for i, hash := range hashes {
		u := (*[indexUnitSize]byte)(units[i*indexUnitSize : (i+1)*indexUnitSize])
		be.PutUint32(u[:], hash)
		be.PutUint64(u[4:], uint64(offset))
		be.PutUint32(u[12:], seconds)
		slot, _ := bits.Mul64(f.reciprocal*uint64(hash), uint64(f.slots)) // hash % slots
		f.unlinked = append(f.unlinked, uint32(slot))
	}
	h.next += uint32(len(hashes))
	h.endOffset = offset
	h.endTimestamp = timestamp
	f.dirty = true
}

// link enters the new units into their slots. Most slots miss the processor's cache. The first loop does nothing else,
// so that the processor waits for many of them at once.
func (f *indexFile) link() {
	be, list := binary.BigEndian, f.unlinked
	first := f.head.next - uint32(len(list))
	slots, units := f.b[indexHeaderSize:], f.b[f.unitAt(first):]
	f.unlinked = list[:0]
	if f.full() {
		f.unlinked = nil
	}
	for i, number := range list {
		slot := word(slots, int(number)*indexSlotSize)
		list[i] = be.Uint32(slot)
		be.PutUint32(slot, first+uint32(i))
	}
	used := f.head.usedSlots
	for i, previous := range list {
		if previous >= first+uint32(i) {
			previous = 0
		}
		if previous == 0 {
			used++
		}
		be.PutUint32(word(units, i*indexUnitSize+16), previous)
	}
	f.head.usedSlots = used
}

// word returns four bytes of b. Their constant capacity spares the compiler's check for an empty slice.
func word(b []byte, at int) []byte { return b[at : at+4 : at+4] }

func (f *indexFile) readHeader() {
	be := binary.BigEndian
	f.head = indexHeader{
		beginTimestamp: int64(be.Uint64(f.b)), endTimestamp: int64(be.Uint64(f.b[8:])),
		beginOffset: int64(be.Uint64(f.b[16:])), endOffset: int64(be.Uint64(f.b[24:])),
		usedSlots: be.Uint32(f.b[32:]), next: max(be.Uint32(f.b[36:]), 1),
	}
}

// writeHeader links the new units first, because the header counts the used slots.
func (f *indexFile) writeHeader() {
	f.link()
	be, h := binary.BigEndian, &f.head
	be.PutUint64(f.b, uint64(h.beginTimestamp))
	be.PutUint64(f.b[8:], uint64(h.endTimestamp))
	be.PutUint64(f.b[16:], uint64(h.beginOffset))
	be.PutUint64(f.b[24:], uint64(h.endOffset))
	be.PutUint32(f.b[32:], h.usedSlots)
	be.PutUint32(f.b[36:], h.next)
}

// consistent reports whether the header matches the file and its first and last unit. A wrong geometry fails unless
// the file is empty.
func (f *indexFile) consistent() bool {
	h := &f.head
	if h.next > f.units || h.usedSlots >= h.next || h.usedSlots > f.slots {
		return false
	}
	if h.next == 1 {
		return true
	}
	last := f.unit(h.next - 1)
	// RocketMQ computes the first unit's time from the previous file.
	if h.beginTimestamp < 0 || h.endTimestamp < 0 || (h.next > 2 && last.seconds() != h.seconds(h.endTimestamp)) {
		return false
	}
	return h.beginOffset >= 0 && f.unit(1).offset() == h.beginOffset && last.offset() == h.endOffset &&
		h.beginOffset <= h.endOffset && binary.BigEndian.Uint32(f.slot(last.hash())) == h.next-1
}

// stamp returns a unit's store timestamp, up to a second too early.
func (f *indexFile) stamp(n uint32, u indexUnit) int64 {
	if n == 1 {
		return f.head.beginTimestamp
	}
	return f.head.beginTimestamp + int64(u.seconds())*1000
}

// maxSteps limits the units that one find visits.
const maxSteps = 1 << 16

// find fills dst with the log offsets for hash within [begin, end] ms, newest first. It starts at unit from, or at
// the newest for 0, and returns the unit to continue with, or 0.
func (f *indexFile) find(dst []int64, hash, from uint32, begin, end int64) (found []int64, rest uint32) {
	if f.closed {
		return dst, 0
	}
	n := from
	if n == 0 {
		n = binary.BigEndian.Uint32(f.slot(hash))
	}
	for steps := 0; n > 0 && n < f.head.next; steps++ {
		if len(dst) == cap(dst) || steps == maxSteps {
			return dst, n
		}
		u := f.unit(n)
		// Time never decreases within a file.
		at := f.stamp(n, u)
		if at < begin && begin-at >= 1000 {
			break
		}
		if u.hash() == hash && at <= end {
			dst = append(dst, u.offset())
		}
		previous := u.previous()
		if previous >= n {
			break
		}
		n = previous
	}
	return dst, 0
}

// overlaps reports whether the file may hold records within [begin, end] ms.
func (f *indexFile) overlaps(begin, end int64) bool {
	return f.head.next > 1 && f.head.beginTimestamp <= end && f.head.endTimestamp >= begin
}

// firstFrom returns the first unit below next whose record is at or after offset.
func (f *indexFile) firstFrom(offset int64, next uint32) uint32 {
	lo, hi := uint32(1), next
	for lo < hi {
		mid := lo + (hi-lo)/2
		if f.unit(mid).offset() < offset {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}

// cut truncates the file at unit next and rebuilds the slots. It reports whether the remaining units are in log order
// and below end. The caller reserves space and sets the header's timestamps.
func (f *indexFile) cut(next uint32, end int64) bool {
	slots := f.b[indexHeaderSize : indexHeaderSize+int64(f.slots)*indexSlotSize]
	clear(slots)
	f.head.usedSlots, f.head.next = 0, next
	f.dirty = true
	last := int64(0)
	for n := uint32(1); n < next; n++ {
		u := f.unit(n)
		hash, offset := u.hash(), u.offset()
		if hash > math.MaxInt32 || offset < last || offset >= end || u.seconds() < 0 {
			return false
		}
		last = offset
		slot := f.slot(hash)
		previous := binary.BigEndian.Uint32(slot)
		if previous == 0 {
			f.head.usedSlots++
		}
		if u.previous() != previous {
			binary.BigEndian.PutUint32(u[16:], previous)
		}
		binary.BigEndian.PutUint32(slot, n)
	}
	if next > 1 {
		f.head.beginOffset, f.head.endOffset = f.unit(1).offset(), last
	}
	return true
}

// indexReserveStep is the disk space reserved at a time.
const indexReserveStep = 4 << 20

func (f *indexFile) lacksSpace(n uint32) bool { return int(f.unitAt(n+1)) > f.reserved }

// reserve reserves disk space up to unit n.
func (f *indexFile) reserve(n uint32) error {
	if !f.lacksSpace(n) {
		return nil
	}
	need := int(f.unitAt(n + 1))
	to := min(max(need, f.reserved+indexReserveStep), len(f.b))
	if err := f.region.Reserve(f.reserved, to); err != nil {
		return err
	}
	f.reserved = to
	return nil
}

func (f *indexFile) sync() error {
	if !f.dirty {
		return nil
	}
	if err := f.region.Sync(0, int(f.unitAt(f.head.next))); err != nil {
		return err
	}
	f.dirty = false
	return nil
}
