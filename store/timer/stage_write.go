package timer

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/store/region"
)

// Staged is a record to be staged under a second. The LogOffset of a cancel is that of its record, and its Topic is 0.
type Staged struct {
	Entry
	Slot         int64
	MessageClock bool // Due and Slot are not on the wall clock
}

func (s *Staged) key() stageKey { return stageKeyOf(&s.Entry, s.Slot) }

// writeStep is how much of a run is written and synced at once. A sync of the commit log waits for no more than that.
const writeStep = 1 << 20

// Add is AddWithLead for clocks that agree.
func (s *Stage) Add(from, to int64, records []Staged, pause func() error) (bytes int64, err error) {
	return s.AddWithLead(0, from, to, records, pause)
}

// AddWithLead writes the run for the log range [from, to), which must follow the earlier runs and be Vacant, and returns its size.
// The message clock is lead seconds ahead of the wall clock. AddWithLead changes records. It calls pause after each write, and fails
// with its error. After an error nothing has changed.
func (s *Stage) AddWithLead(lead, from, to int64, records []Staged, pause func() error) (bytes int64, err error) {
	if len(records) == 0 {
		return 0, nil
	}
	r := &stagedRun{from: from, to: to, lead: lead}
	for i := range records {
		if record := &records[i]; record.MessageClock {
			record.Slot -= r.lead
			record.Due -= r.lead * 1000
		}
	}
	slices.SortFunc(records, func(a, b Staged) int { return a.key().compare(b.key()) })
	records = slices.CompactFunc(records, func(a, b Staged) bool { return a.key() == b.key() }) // a cancel is on both clocks
	r.last = records[len(records)-1].Slot
	records = r.layOut(records)
	s.onDisk.Add(r.length)
	if len(records) > 0 {
		err = s.write(r, records, pause)
	}
	if err == nil {
		err = s.opts.FS.WriteFile(indexFile(s.file(r)), r.appendIndex(nil))
	}
	if err != nil {
		return 0, errors.Join(fmt.Errorf("timer: write %s: %w", s.file(r), err), s.remove(r))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.runs = append(s.runs, r)
	return r.length, nil
}

// layOut sets the marks and the length. It returns the records that are worth a copy, in the order of the file.
func (r *stagedRun) layOut(sorted []Staged) []Staged {
	kept := sorted[:0]
	for second := range groups(sorted, func(s *Staged) int64 { return s.Slot }) {
		// Records that fill half of their part of the log, such as a single one, can be read just as well from there.
		if slices.MaxFunc(second, byLogOffset).LogOffset-slices.MinFunc(second, byLogOffset).LogOffset < 2*sizeOf(second) {
			continue
		}
		sortIntoSections(second)
		for part := range groups(second, func(s *Staged) int64 { return int64(s.Topic) }) {
			bytes, n := sizeOf(part), len(r.marks)
			// A section is larger than minRead, so it gets a mark, and so does whatever follows it.
			if n == 0 || r.length+bytes-r.marks[n-1].pos > minRead {
				r.marks = append(r.marks, stageMark{part[0].Slot, part[0].Topic, r.length})
			}
			r.length += bytes
		}
		kept = append(kept, second...)
	}
	return kept
}

// sortIntoSections clears the Topic of the records that get no section, and sorts a second by it.
func sortIntoSections(second []Staged) {
	bytes := make(map[uint16]int64)
	for i := range second {
		bytes[second[i].Topic] += farSize(int(second[i].Size))
	}
	for i := range second {
		if bytes[second[i].Topic] <= minRead {
			second[i].Topic = 0
		}
	}
	if len(bytes) > 1 {
		slices.SortFunc(second, func(a, b Staged) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), a.key().compare(b.key())) })
	}
}

func sizeOf(records []Staged) (bytes int64) {
	for i := range records {
		bytes += farSize(int(records[i].Size))
	}
	return bytes
}

func byLogOffset(a, b Staged) int { return cmp.Compare(a.LogOffset, b.LogOffset) }

// groups yields the consecutive records that have the same key.
func groups(records []Staged, key func(*Staged) int64) iter.Seq[[]Staged] {
	return func(yield func([]Staged) bool) {
		for len(records) > 0 {
			n := 1
			for n < len(records) && key(&records[n]) == key(&records[0]) {
				n++
			}
			if !yield(records[:n]) {
				return
			}
			records = records[n:]
		}
	}
}

// write creates the file of a run.
func (s *Stage) write(r *stagedRun, records []Staged, pause func() error) (err error) {
	defer pagefault.Arm().Catch(&err)
	r.proof = slices.MaxFunc(records, byLogOffset).Entry
	if r.proofSum, err = s.sumOf(r.proof); err != nil {
		return err
	}
	if err := s.mapRun(r); err != nil {
		return err
	}
	if err := r.region.Reserve(0, int(r.length)); err != nil {
		return err
	}
	var written int64
	buffer := make([]byte, 0, min(r.length, writeStep+farSize(MaxStaged)))
	for i := range records {
		record, at := &records[i], int64(len(buffer))
		buffer = buffer[:at+farSize(int(record.Size))]
		// An unreadable record leaves a gap, which readers skip. Its delivery reports it.
		if s.original(record.LogOffset, record.Size, func(b []byte) {
			putFar(buffer[at:], &record.Entry, record.Slot, b, uint64(r.from), written+at)
		}) != nil {
			clear(buffer[at:])
		}
		if len(buffer) < writeStep && i < len(records)-1 {
			continue
		}
		if err := writeThrough(r.region, written, buffer); err != nil {
			return err
		}
		written, buffer = written+int64(len(buffer)), buffer[:0]
		if err := pause(); err != nil {
			return err
		}
	}
	return nil
}

// writeThrough writes b to the disk and frees its pages, so that it displaces nothing from the page cache.
func writeThrough(r region.Region, at int64, b []byte) error {
	from, to := int(at), int(at)+len(b)
	if err := region.Write(r, from, b); err != nil {
		return err
	}
	if err := r.Sync(from, to); err != nil {
		return err
	}
	if cache := region.CacheOf(r); cache != nil {
		cache.Evict(max(0, from-writeStep), to) // the end of the previous write was kept for this one
	}
	return nil
}
