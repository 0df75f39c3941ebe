package store

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/message"
)

// Record returns the record at a log offset if it is intact. If size ≤ 0, it takes the size from the record.
func (s *Store) Record(offset int64, size int32) (_ Slice, err error) {
	defer pagefault.Arm().Catch(&err)
	s.Await(offset, size)
	slice, err := s.Peek(offset, size)
	if errors.Is(err, errNoRecord) && s.heldRecord(offset, size) {
		return slice, s.noteDamage(damageOfRange(offset, offset+int64(size)))
	}
	if err != nil {
		return slice, err
	}
	return s.verified(slice, offset, size > 0)
}

var errNoRecord = errors.New("no record")

// Peek is Record without a check of the CRC, for a record that is not Suspect or whose body is not used.
func (s *Store) Peek(offset int64, size int32) (Slice, error) {
	end := s.readable()
	if offset >= end {
		return Slice{}, fmt.Errorf("store: log offset %d is outside of [%d, %d)", offset, s.commitLog.min(), end)
	}
	f, err := s.commitLog.hold(offset)
	if err != nil && offset < s.commitLog.min() {
		return s.peekCarried(offset, size)
	} else if err != nil {
		return Slice{}, err
	}
	return f.slice(func() ([]byte, error) { return s.recordIn(f, offset, size, end) })
}

// recordIn returns the bytes of a record in a held log file, whose readable part ends at a log offset.
func (s *Store) recordIn(f *file, offset int64, size int32, end int64) ([]byte, error) {
	offset = movedTo(f, offset)
	at := offset - f.start
	rest := f.b[at:min(s.commitLog.fileSize, end-f.start)]
	if size <= 0 {
		if err := looksLikeRecord(rest, offset); err != nil {
			return nil, err
		}
		size = int32(binary.BigEndian.Uint32(rest))
	}
	if int(size) > len(rest) {
		return nil, fmt.Errorf("store: %d bytes at log offset %d extend past the end of the log", size, offset)
	}
	// A damaged unit of a queue may point anywhere.
	if !message.Begins(rest, offset, size) {
		return nil, fmt.Errorf("store: %w of %d bytes starts at log offset %d", errNoRecord, size, offset)
	}
	return rest[:size:size], nil
}

// Read is Record followed by message.Parse. The view is valid until the caller releases the slice. After an error
// there is nothing to release.
func (s *Store) Read(offset int64, size int32) (v message.View, slice Slice, err error) {
	return parsed(s.Record(offset, size))
}

// parsed parses the result of a read. It releases a record that cannot be parsed.
func parsed(slice Slice, failed error) (v message.View, _ Slice, err error) {
	defer pagefault.Arm().Catch(&err)
	if failed != nil {
		return v, Slice{}, failed
	}
	kept := false
	defer func() {
		if !kept { // also when a truncated file makes Parse panic
			slice.Release()
		}
	}()
	if err := v.Parse(slice.Bytes); err != nil {
		return message.View{}, Slice{}, err
	}
	kept = true
	return v, slice, nil
}

// readable returns the end of the readable log: what is confirmed and, under SYNC_FLUSH, durable.
func (s *Store) readable() int64 { return min(s.HeldEnd(), s.visible.Load()) }

// looksLikeRecord checks that b starts with a record that holds the given log offset.
func looksLikeRecord(b []byte, offset int64) error {
	v, err := message.Parse(b)
	if err != nil {
		return fmt.Errorf("store: log offset %d: %w", offset, err)
	}
	if v.CommitLogOffset != offset {
		return fmt.Errorf("store: log offset %d: the record there has offset %d", offset, v.CommitLogOffset)
	}
	return nil
}

// StoreTimestamp returns the store timestamp of a queue's record in ms, or false if it is unreadable.
func (s *Store) StoreTimestamp(q *ConsumeQueue, offset int64) (int64, bool) {
	u, ok := q.Unit(offset)
	if !ok {
		return 0, false
	}
	return s.recordTimestamp(u.CommitLogOffset, u.Size)
}

func (s *Store) recordTimestamp(logOffset int64, size int32) (int64, bool) {
	s.Await(logOffset, size)
	v, slice, err := parsed(s.Peek(logOffset, size))
	if err != nil {
		return 0, false
	}
	slice.Release()
	return v.StoreTimestamp, true
}
