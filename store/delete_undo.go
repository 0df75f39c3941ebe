package store

import (
	"maps"
	"slices"
)

// isCut reports whether an ordered cut removes the record at a log offset. Recovery must derive nothing from it.
func (m *meta) isCut(offset int64) bool { return m.CutTo != nil && offset >= *m.CutTo }

// addDeletion voids the records of a key below a log offset. With undoable, it remembers the offset that this replaces.
func (m *meta) addDeletion(key string, below int64, undoable bool) {
	before := m.Deleted[key]
	if before > below {
		return
	}
	m.Deleted.add(key, below)
	if !undoable || before == 0 || before == below {
		return
	}
	if m.DeletedBefore == nil {
		m.DeletedBefore = make(map[string][]int64)
	}
	m.DeletedBefore[key] = append(m.DeletedBefore[key], before)
}

// forgetDeletedBefore drops the replaced deletions that void no record of a log that starts at an offset.
func (m *meta) forgetDeletedBefore(logStart int64) {
	for key, offsets := range m.DeletedBefore {
		m.DeletedBefore[key] = slices.DeleteFunc(offsets, func(at int64) bool { return at <= logStart })
	}
	maps.DeleteFunc(m.DeletedBefore, func(_ string, offsets []int64) bool { return len(offsets) == 0 })
}

// undoCutDeletions has recovery rebuild the queues that were deleted in the part of the log that is cut. The group's
// master may still have their topic.
func (m *meta) undoCutDeletions() {
	if m.CutTo == nil {
		return
	}
	for key, at := range m.Deleted {
		if at <= *m.CutTo {
			continue
		}
		m.Queues = -1 // wrong totals
		delete(m.Deleted, key)
		kept := slices.DeleteFunc(m.DeletedBefore[key], func(at int64) bool { return at > *m.CutTo })
		delete(m.DeletedBefore, key)
		if last := len(kept) - 1; last >= 0 {
			m.Deleted[key], m.DeletedBefore[key] = kept[last], kept[:last]
		}
	}
}

// dropCutQueues empties, before a rebuild, the queues that began in the part of the log that is cut. The queue that
// one of them replaced may begin at any offset.
func (r *recovery) dropCutQueues() error {
	if !r.rebuild || r.s.meta.CutTo == nil {
		return nil
	}
	for _, q := range r.s.queues.all() {
		first, ok := q.Unit(0)
		if !ok || !r.s.meta.isCut(first.CommitLogOffset) {
			continue
		}
		if err := q.reset(); err != nil {
			return err
		}
	}
	return nil
}
