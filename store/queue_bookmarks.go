package store

import "slices"

// maxBookmarks bounds the offsets that a queue remembers. A lagging consumer group asks for up to two.
const maxBookmarks = 8

// A bookmark remembers a message at which a consumer group stands. Every scrape and every sample of the history asks for these
// messages again. With more queues than mappings, each answer would otherwise map a file and read a page from the disk.
type bookmark struct {
	offset, logOffset int64
	storedMs          int64 // 0 until the record has been read
	size              int32
}

// bookmarks lists a queue's bookmarks, newest first. A list is never modified.
type bookmarks []bookmark

// bookmarkAt returns the bookmark of a readable offset, and reads its unit if the queue does not remember it.
func (q *ConsumeQueue) bookmarkAt(offset int64) (_ bookmark, in *bookmarks, ok bool) {
	if offset < q.Min() || offset >= q.Max() {
		return bookmark{}, nil, false
	}
	known := q.bookmarks.Load()
	if known != nil {
		for _, m := range *known {
			if m.offset == offset {
				return m, known, true
			}
		}
	}
	u, ok := q.Unit(offset)
	if !ok {
		return bookmark{}, nil, false
	}
	m := bookmarkOf(offset, u)
	return m, q.remember(known, m), true
}

func bookmarkOf(offset int64, u Unit) bookmark {
	return bookmark{offset: offset, logOffset: u.CommitLogOffset, size: u.Size}
}

// remember adds a bookmark to the list that the caller saw before it read the bookmark. If a repair has replaced that list
// meanwhile, the bookmark may be stale and is dropped.
func (q *ConsumeQueue) remember(seen *bookmarks, m bookmark) *bookmarks {
	next := bookmarks{m}
	if seen != nil {
		for _, old := range *seen {
			if old.offset != m.offset && len(next) < maxBookmarks {
				next = append(next, old)
			}
		}
	}
	q.bookmarks.CompareAndSwap(seen, &next)
	return &next
}

// forgetBookmarks drops all bookmarks. Call it after a unit has been overwritten.
func (q *ConsumeQueue) forgetBookmarks() { q.bookmarks.Store(new(bookmarks)) }

// cutBookmarks makes sure that no bookmark lies at or beyond a queue's new end.
func (q *ConsumeQueue) cutBookmarks(end int64) {
	if known := q.bookmarks.Load(); known != nil && slices.ContainsFunc(*known, func(m bookmark) bool { return m.offset >= end }) {
		q.forgetBookmarks()
	}
}

// CachedLogOffset returns the commit log offset of a queue's message, for a caller that asks for the same one repeatedly.
func (q *ConsumeQueue) CachedLogOffset(offset int64) (int64, bool) {
	m, _, ok := q.bookmarkAt(offset)
	return m.logOffset, ok
}

// CachedTimestamp is StoreTimestamp for a caller that asks for the same message repeatedly.
func (s *Store) CachedTimestamp(q *ConsumeQueue, offset int64) (int64, bool) {
	m, seen, ok := q.bookmarkAt(offset)
	if !ok || m.storedMs != 0 {
		return m.storedMs, ok
	}
	m.storedMs, ok = s.recordTimestamp(m.logOffset, m.size)
	if ok {
		q.remember(seen, m)
	}
	return m.storedMs, ok
}
