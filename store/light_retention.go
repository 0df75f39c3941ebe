package store

import (
	"errors"
	"sort"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
)

// raiseLightMins moves the light queues past the log below an offset. It reads only those that begin there.
func (s *Store) raiseLightMins(logMin int64) (failed error) {
	l := &s.light
	var stale []lightEntry
	for number, more := uint32(1), true; more; {
		stale, number, more = l.startingBelow(stale[:0], number, s.fileNumber(logMin))
		for _, e := range stale {
			first, oldest, err := s.firstFrom(&e, logMin)
			if err != nil {
				failed = err
				continue
			}
			l.raiseMin(&e, first, s.fileNumber(oldest))
		}
	}
	return failed
}

// raiseLiteMins moves the lite topics of a parent past the log below an offset.
func (s *Store) raiseLiteMins(parent string, logOffset int64) error {
	return s.SkipLight(lightname.PrefixOf(parent), logOffset)
}

// SkipLight moves the light queues whose names begin with prefix past the log below an offset. The next Open may undo that.
func (s *Store) SkipLight(prefix string, logOffset int64) (failed error) {
	if logOffset <= s.commitLog.min() {
		return nil
	}
	err := s.EachLight(prefix, "", func(name string, q LightQueue) bool {
		e, exists := s.light.entry(hashOfName(name))
		if !exists || q.Min == q.Max || q.Born >= logOffset {
			return true
		}
		first, oldest, err := s.firstFrom(&e, logOffset)
		if err != nil {
			failed = err
		} else if first > e.min {
			s.light.raiseMin(&e, first, s.fileNumber(oldest))
		}
		return true
	})
	return errors.Join(err, failed)
}

// startingBelow copies some of the entries from a number on that may begin below a log file.
func (l *lightQueues) startingBelow(stale []lightEntry, number, file uint32) (_ []lightEntry, next uint32, more bool) {
	const step = 4096
	l.mu.RLock()
	defer l.mu.RUnlock()
	for end := min(number+step, l.entries.used+1); number < end; number++ {
		if e := l.entries.at(number); e.oldest < file {
			stale = append(stale, *e)
		}
	}
	return stale, number, number <= l.entries.used
}

// firstFrom returns the first offset of a queue whose record is not below a log offset, or its Max, and a log offset
// that this record is not below.
func (s *Store) firstFrom(e *lightEntry, logOffset int64) (first, oldest int64, failed error) {
	view := lightView{s, e.id()}
	n := sort.Search(int(e.max-e.min), func(i int) bool {
		// A filler goes with the record before it.
		for at := e.min + int64(i); at >= e.min; at-- {
			u, err := view.unit(at)
			if err != nil {
				failed = err
				return true
			}
			if u.Size != FillerSize {
				return u.CommitLogOffset >= logOffset
			}
		}
		return false
	})
	first = e.min + int64(n)
	if u, err := view.unit(first); first < e.max && err == nil {
		return first, max(logOffset, u.CommitLogOffset), failed
	}
	return first, logOffset, failed
}

// raiseMin sets the Min of the queue that an entry was copied from.
func (l *lightQueues) raiseMin(copied *lightEntry, first int64, oldest uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries.find(copied.hash())
	if e == nil || e.id() != copied.id() || e.min > first {
		return
	}
	e.min, e.oldest = first, oldest
	if e.min == e.max {
		e.oldest = noFile
	}
	l.raised = true
}

// saveLightMins brings the rows up to date after raiseLightMins, and lets the table drop the units below logMin.
func (s *Store) saveLightMins(logMin int64) error {
	l := &s.light
	l.mu.Lock()
	raised := l.raised
	l.raised = false
	l.mu.Unlock()
	var stalled error
	var err error
	if raised {
		err = s.eachLightRow("", func(name []byte, row lightRow) bool {
			l.saveMin(name, row)
			stalled = l.keepUp(1)
			return stalled == nil && !s.closing()
		})
	}
	if err = errors.Join(err, stalled); err != nil {
		l.mu.Lock()
		l.raised = true
		l.mu.Unlock()
		return err
	}
	l.floor.Store(logMin)
	return nil
}

func (l *lightQueues) saveMin(name []byte, row lightRow) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries.find(hashOfBytes(name))
	if e == nil || (e.min == row.min && e.oldest == row.oldest) {
		return
	}
	if e.max != row.max || e.id() != row.id() {
		row.last = l.end
	}
	l.putRow(name, e, row.last)
}

// keepUp lets a bulk change wait for the disk now and then, before the table is Full and refuses sends.
func (l *lightQueues) keepUp(rows int) error {
	const rowsPerSync = 1 << 16
	if l.bulkRows.Add(int64(rows)) < rowsPerSync {
		return nil
	}
	l.bulkRows.Store(0)
	snapshot := l.table.Load().Snapshot()
	defer snapshot.Release()
	_, err := snapshot.Sync()
	return err
}

// logLightError reports a failure that the next round of retention, or the next Open, makes up for.
func (s *Store) logLightError(err error) {
	if err != nil && !s.closing() {
		s.opts.Log.WithError(err).Error("cannot move the light queues past the deleted CommitLog files")
	}
}
