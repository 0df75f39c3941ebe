package store

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/internal/disk/carried"
)

// maxCarriedFile bounds the records of a carried file, which is built in memory, bytes.
const maxCarriedFile = 32 << 20

func (s *Store) carriedFileSize() int64 { return min(maxCarriedFile, s.commitLog.fileSize) }

// longTopics returns the topics that are kept longer than the log.
func (s *Store) longTopics() map[string]bool {
	long := make(map[string]bool)
	for topic, rule := range s.TopicRules() {
		if rule.ReserveMs > s.retention.Load().ReservedMs {
			long[topic] = true
		}
	}
	return long
}

// carry durably copies the readable records of some topics out of the first log file, which is [from, to). It follows
// their queues, so it reads nothing else of the file.
func (s *Store) carry(topics map[string]bool, from, to int64) error {
	if f := s.carried.at(from); f != nil && f.id.From < from {
		from = f.id.To // somebody has put an old log file back
	}
	// An earlier attempt may have had other topics.
	if err := s.replaceCarried(s.carried.from(from), nil); err != nil {
		return err
	}
	var queues []*ConsumeQueue
	for topic := range topics {
		queues = append(queues, s.queues.of(topic)...)
	}
	for ; from < to; from += s.carriedFileSize() {
		if s.closing() {
			return errClosed
		}
		if err := s.carryRange(queues, carried.Name{From: from, To: min(to, from+s.carriedFileSize())}); err != nil {
			return err
		}
	}
	return nil
}

// A place is a message of a queue.
type place struct {
	queue  *ConsumeQueue
	offset int64
	unit   Unit
}

func (s *Store) carryRange(queues []*ConsumeQueue, id carried.Name) (err error) {
	defer CatchFault(&err)
	var places []place
	for _, q := range queues {
		if places, err = s.appendPlaces(places, q, id.From, id.To); err != nil {
			return err
		}
	}
	slices.SortFunc(places, func(a, b place) int { return cmp.Compare(a.unit.CommitLogOffset, b.unit.CommitLogOffset) })
	places = slices.CompactFunc(places, func(a, b place) bool { return a.unit.CommitLogOffset == b.unit.CommitLogOffset })
	var w carried.Builder
	for _, p := range places {
		if err := s.carryRecord(&w, p); err != nil {
			return err
		}
	}
	f, err := s.writeCarried(id, &w)
	if err != nil {
		return err
	}
	return s.replaceCarried(nil, f)
}

// appendPlaces adds the messages of a queue whose records begin in the log range [from, to).
func (s *Store) appendPlaces(places []place, q *ConsumeQueue, from, to int64) ([]place, error) {
	if q.quiet.from <= from && to <= q.quiet.to {
		return places, nil
	}
	published, end := s.Published(), q.Max()
	first := q.Search(from)
	for !q.isBefore(first-1, from) || !q.isBefore(first-2, from) {
		first-- // a damaged unit has misled the search
	}
	first = max(first-1, q.Min())
	for at := first; at < end; at++ {
		u, ok := q.Unit(at)
		if !ok && (at < q.Min() || q.isGone()) {
			continue
		} else if !ok {
			return nil, fmt.Errorf("store: unit %d of %s cannot be read", at, q.dir)
		}
		if !s.leadsTo(q, at, u) {
			checked, err := s.CheckUnit(q, at, u) // it corrects the unit or lists the damage
			lost := errors.Is(err, ErrDamaged) && !errors.Is(err, ErrRepairing)
			switch {
			case err == nil:
				u = checked
			case lost || u.CommitLogOffset < from:
				continue
			default:
				return nil, err
			}
		}
		if u.CommitLogOffset >= to {
			q.quiet = span{to, u.CommitLogOffset}
			return places, nil
		}
		if u.CommitLogOffset >= from {
			places = append(places, place{q, at, u})
		}
	}
	q.quiet = span{to, published}
	return places, nil
}

// isBefore reports whether a queue has no unit at an offset, or one whose record is below a log offset.
func (q *ConsumeQueue) isBefore(offset, logOffset int64) bool {
	u, ok := q.Unit(offset)
	return !ok || (u.Size != FillerSize && u.CommitLogOffset < logOffset)
}

// carryRecord copies a record as it is. A damaged body stays withheld, and a replica can still repair it.
func (s *Store) carryRecord(w *carried.Builder, p place) error {
	s.Await(p.unit.CommitLogOffset, p.unit.Size)
	record, err := s.Peek(p.unit.CommitLogOffset, p.unit.Size)
	if err != nil {
		return err
	}
	defer record.Release()
	w.Add(p.queue.topic, p.unit.CommitLogOffset, record.Bytes)
	return nil
}

// writeCarried writes a file, or returns nil if it has no records. It leaves the reserve to the broker's own records.
func (s *Store) writeCarried(id carried.Name, w *carried.Builder) (*carriedFile, error) {
	if w.Empty() {
		return nil, nil
	}
	b := w.Bytes()
	if err := s.fs.WriteFile(id.Path(), b); err != nil {
		return nil, errors.Join(err, s.fs.Remove(id.Path()))
	}
	return s.newCarriedFile(id, int64(len(b))), nil
}

// replaceCarried lists a file, which may be nil, in place of others, and removes these durably.
func (s *Store) replaceCarried(old []*carriedFile, added *carriedFile) error {
	if len(old) == 0 && added == nil {
		return nil
	}
	files := slices.DeleteFunc(slices.Clone(s.carried.list()), func(f *carriedFile) bool { return slices.Contains(old, f) })
	if added != nil {
		i, _ := slices.BinarySearchFunc(files, added.id.From, func(f *carriedFile, from int64) int { return cmp.Compare(f.id.From, from) })
		files = slices.Insert(files, i, added)
	}
	s.carried.files.Store(&files)
	if len(old) == 0 {
		return nil
	}
	var err error
	for _, f := range old {
		f.discard()
		err = errors.Join(err, s.fs.Remove(f.name))
	}
	return errors.Join(err, s.fs.SyncDir(carried.Dir))
}
