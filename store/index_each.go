package store

import (
	"errors"
	"fmt"
	"math"

	"github.com/wheelmq/wheelmq/message"
)

// ErrNotIndexed is wrapped by an error that says why no index can answer a search.
var ErrNotIndexed = errors.New("no index is available")

// ErrIndexDisabled is the ErrNotIndexed that does not pass.
var ErrIndexDisabled = fmt.Errorf("%w: messageIndexEnable is false", ErrNotIndexed)

// EachWithKey visits all records of a topic that Query would match for a key, the newest first, until visit returns an
// error. The view is valid during the call. unread counts the damaged records that may have the key.
func (s *Store) EachWithKey(topic, key string, visit func(offset int64, v *message.View) error) (unread int64, err error) {
	if s.opts.MessageIndexDisabled {
		return 0, ErrIndexDisabled
	}
	end := s.published.Load()
	s.index.await(end)
	if max(s.index.built.Load(), s.commitLog.min()) < end {
		return 0, fmt.Errorf("%w: the key index has not reached the end of the commit log", ErrNotIndexed)
	}
	q := KeyQuery{Topic: topic, Key: key, End: math.MaxInt64}
	files, _, _ := s.index.newestFirst()
	offsets, last := make([]int64, 0, 64), int64(-1)
	var v message.View
	for _, f := range files {
		for unit, more := uint32(0), true; more; more = unit != 0 {
			if offsets, unit, _, err = s.index.find(f, offsets[:0], q.hash(), unit, &q); err != nil {
				return unread, err
			}
			for _, offset := range offsets {
				if offset == last { // the record repeats the key
					continue
				}
				last = offset
				failed := s.With(offset, 0, &v, func() {
					if q.matches(&v) {
						err = visit(offset, &v)
					}
				})
				if err != nil {
					return unread, err
				}
				if failed != nil && offset >= s.commitLog.min() {
					unread++
				}
			}
		}
	}
	return unread, nil
}

// Selects reports whether the query asks for a record that is kept outside the commit log.
func (q *KeyQuery) Selects(v *message.View) bool { return q.matches(v) && q.covers(v.StoreTimestamp) }
