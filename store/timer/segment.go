package timer

import (
	"math"
	"math/bits"
)

// segment holds the records of a period in arrival order. It grows until the period is closed.
type segment struct {
	period period
	id     uint64
	x      extent

	length  int64 // bytes
	count   int64 // records
	maxLog  int64 // highest log offset of a record, or -1
	minSlot int64 // earliest slot

	durable int64 // length in the last saved state
	grown   int64 // bytes between the last two saved states
	dirty   int64 // end of the bytes that recovery zeroed and that need a sync
	closed  bool
	used    uint64 // tick of the last append, for LRU unmapping
}

func newSegment(f *far, p period, id uint64) *segment {
	s := &segment{period: p, id: id, maxLog: -1, minSlot: math.MaxInt64}
	s.x = f.extent(extentName(p, segmentKind, id))
	return s
}

// append adds a record at the end. After an error nothing has changed.
func (s *segment) append(e *Entry, slot int64, record []byte) error {
	n := farSize(len(record))
	if s.length+n > s.x.prefaulted {
		if err := s.x.grow(s.length, s.length+n, s.step()); err != nil {
			return err
		}
	}
	b, err := s.x.direct(s.length, n)
	if err != nil {
		return err
	}
	if b == nil {
		b = make([]byte, n)
		putFar(b, e, slot, record, s.id, s.length)
		if err := s.x.write(s.length, b); err != nil {
			return err
		}
		s.x.unmapBefore(s.length + n)
	} else {
		putFar(b, e, slot, record, s.id, s.length)
	}
	s.length += n
	s.added(e, slot)
	return nil
}

// step returns how many bytes to prefault at once: a power of two near half the growth between two checkpoints.
// Large steps save system calls, but every checkpoint writes the last step whole, however little of it changed.
func (s *segment) step() int64 {
	half := min(max(s.grown/2, (s.length-s.durable)/2, pageSize), minPiece)
	return 1 << (bits.Len64(uint64(half)) - 1)
}

func (s *segment) added(e *Entry, slot int64) {
	s.count++
	s.maxLog = max(s.maxLog, e.LogOffset)
	s.minSlot = min(s.minSlot, slot)
}

// source returns a snapshot of the segment for reading.
func (s *segment) source() source {
	return source{extent: s.x.clone(), id: s.id, to: s.length, count: s.count,
		below: math.MaxInt64, maxLog: s.maxLog, inLogOrder: true}
}
