package store

import (
	"sort"

	"github.com/wheelmq/wheelmq/message"
)

// Search returns the offset of the first unit whose record is at or after a log offset, or Max.
func (q *ConsumeQueue) Search(commitLogOffset int64) int64 {
	lowest := q.Min()
	return lowest + int64(sort.Search(int(q.Max()-lowest), func(i int) bool {
		u, ok := q.Unit(lowest + int64(i))
		return ok && u.CommitLogOffset >= commitLogOffset
	}))
}

// Between returns the offsets [first, end) of the units for the log range [from, to). Search passes unreadable units,
// so an error says that the range may begin or end earlier.
func (q *ConsumeQueue) Between(from, to int64) (first, end int64, err error) {
	first, end = q.Search(from), q.Search(to)
	for _, found := range [...]int64{first, end} {
		if _, err := q.ReadUnit(found - 1); from < to && MayReturn(err) {
			return first, end, err
		}
	}
	return first, end, nil
}

// Walk visits the records of a queue in the log range [from, to) until visit returns an error. The view is valid
// during the call. unread counts the records that are damaged or were deleted meanwhile. A nil queue is empty.
func (s *Store) Walk(q *ConsumeQueue, from, to int64, visit func(v *message.View) error) (unread int64, err error) {
	if q == nil {
		return 0, nil
	}
	var v message.View
	first, end, unreadable := q.Between(from, to)
	if unreadable != nil {
		unread++
	}
	for at := first; at < end && err == nil; at++ {
		u, ok := q.Unit(at)
		if unreadable != nil && ok && u.CommitLogOffset >= to {
			break
		}
		if !ok || s.withMessage(q, at, u, &v, func() { err = visit(&v) }) != nil {
			unread++
		}
	}
	return unread, err
}

// withMessage is With for the message at a queue offset.
func (s *Store) withMessage(q *ConsumeQueue, offset int64, u Unit, v *message.View, use func()) (err error) {
	defer CatchFault(&err)
	var slice Slice
	if *v, slice, err = s.ReadMessage(q, offset, u); err != nil {
		return err
	}
	defer slice.Release()
	use()
	return nil
}

// With reads a record into v and calls use while v is valid. It returns a disk fault as an error.
func (s *Store) With(offset int64, size int32, v *message.View, use func()) (err error) {
	defer CatchFault(&err)
	var slice Slice
	if *v, slice, err = s.Read(offset, size); err != nil {
		return err
	}
	defer slice.Release()
	use()
	return nil
}
