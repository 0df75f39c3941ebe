package timer

import (
	"errors"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/store/region"
)

// minFreed is the least that is worth freeing of a file, in bytes.
const minFreed = 1 << 20

// Bytes returns the disk space of the runs.
func (s *Stage) Bytes() (n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.runs {
		n += r.diskBytes()
	}
	return n
}

// DiskBytes returns an upper bound for the space that the records take. Unlike Bytes, it includes a run from before its file is
// created until after that is deleted. It is 0 before Measure or Load.
func (s *Stage) DiskBytes() int64 { return s.onDisk.Load() }

// Measure sets DiskBytes for the files of an earlier process. It is much faster than Load, which must come later.
func (s *Stage) Measure() error {
	found, err := s.opts.FS.List(s.opts.Dir)
	if err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	var bytes int64
	for _, e := range found {
		bytes += e.Size
	}
	s.onDisk.Store(bytes)
	return nil
}

// Drop is DropDone for clocks that agree.
func (s *Stage) Drop(below int64) error { return s.DropDone(Clocks{below, below}) }

// DropDone frees the space of the seconds before the given ones. A run that is being read is deleted by a later call.
func (s *Stage) DropDone(below Clocks) error {
	type hole struct {
		run *stagedRun
		end int64
	}
	var holes []hole
	s.mu.Lock()
	for _, r := range s.runs {
		r.done = max(r.done, min(below.Wall, r.secondOf(min(below.Message, 2*maxSecond), true)))
		if end := r.unusedBytes(); r.last >= r.done && end-r.freed >= max(minFreed, r.diskBytes()/4) {
			holes = append(holes, hole{r, end})
		}
	}
	s.runs, s.dropped = moveRuns(s.runs, s.dropped, func(r *stagedRun) bool { return r.last < r.done })
	s.mu.Unlock()
	// Without this, the longest delay in a run would keep the space of all others.
	for _, h := range holes {
		if region.Discard(h.run.region, int(h.run.freed), int(h.end)) {
			s.onDisk.Add(h.run.freed - h.end)
			s.mu.Lock()
			h.run.freed = h.end
			s.mu.Unlock()
		}
	}
	return s.removeDropped()
}

// unusedBytes returns how much of the start of the file no reader has or will get. A mark covers several seconds only within minRead.
func (r *stagedRun) unusedBytes() int64 {
	first := r.done
	for second := range r.readers {
		first = min(first, second)
	}
	return max(0, r.markPos(r.firstMark(first))-minRead) / minRead * minRead
}

// Shrink deletes the newest runs until the rest takes no more than a size. It returns the log offset at which the next run may
// begin, or false if it has deleted nothing.
func (s *Stage) Shrink(bytes int64) (next int64, shrunk bool, err error) {
	excess := s.Bytes() - max(bytes, 0)
	s.mu.Lock()
	for n := len(s.runs); excess > 0; n-- {
		r := s.runs[n-1]
		s.runs, s.dropped = slices.Delete(s.runs, n-1, n), append(s.dropped, r)
		next, shrunk = r.from, true
		excess -= r.diskBytes()
	}
	s.mu.Unlock()
	return next, shrunk, s.removeDropped()
}

// Vacant reports whether a run may begin at a log offset. It may not while a dropped run that is still being read has its file name.
func (s *Stage) Vacant(from int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !slices.ContainsFunc(s.dropped, func(r *stagedRun) bool { return r.from == from })
}

func (s *Stage) removeDropped() (err error) {
	var unused []*stagedRun
	s.mu.Lock()
	s.dropped, unused = moveRuns(s.dropped, nil, func(r *stagedRun) bool { return len(r.readers) == 0 })
	s.mu.Unlock()
	for _, r := range unused {
		err = errors.Join(err, s.remove(r))
	}
	return err
}

func moveRuns(from, to []*stagedRun, moves func(*stagedRun) bool) (_, _ []*stagedRun) {
	from = slices.DeleteFunc(from, func(r *stagedRun) bool {
		if moves(r) {
			to = append(to, r)
			return true
		}
		return false
	})
	return from, to
}

func (s *Stage) remove(r *stagedRun) error {
	defer s.onDisk.Add(-r.diskBytes())
	return errors.Join(r.unmap(), s.opts.FS.Remove(indexFile(s.file(r))), s.opts.FS.Remove(s.file(r)))
}
