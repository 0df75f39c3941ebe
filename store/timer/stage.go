package timer

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"path"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/store/region"
)

// MaxStaged is the size of the largest record that is staged. A larger one takes longer to transfer than to locate.
const MaxStaged = 40 << 10

// A Stage holds copies of near records in the order of their due times, so that a second can be read sequentially after
// its records have left the page cache. It is only a cache: the entries stay references, and a copy that is missing or corrupt
// is read from the commit log.
//
// The copies are far records. Each run holds those of one range of the commit log, and is written once. A Stage is safe for
// concurrent use, but only one goroutine may call the methods that add or delete runs.
type Stage struct {
	opts     Options
	original Original

	mu      sync.Mutex   // guards the fields below, and the readers of each run
	runs    []*stagedRun // by log offset
	dropped []*stagedRun // deleted once they have no readers

	onDisk atomic.Int64 // see DiskBytes
}

// Clocks is a second on each of the two clocks that due times follow. They differ after the wall clock was stepped.
type Clocks struct{ Wall, Message int64 }

// Original calls use with a record of the commit log.
type Original func(logOffset int64, size int32, use func(record []byte)) error

// stagedRun is the run for the records that begin in the log range [from, to). Without copies it has only an index, which tells
// the next start that the range is done.
type stagedRun struct {
	from, to int64
	last     int64 // latest second
	length   int64 // bytes
	// lead is how many seconds the message clock was ahead of the wall clock. All seconds of a run are on the wall clock.
	lead     int64
	version1 bool // the last two milliseconds of a second are sorted as one
	// marks are at least minRead apart, unless a large second or a section follows. That keeps the index small however few
	// records a second has.
	marks []stageMark
	// proof identifies the newest record. A replica may truncate its log and then receive other records at the same offsets.
	proof    Entry
	proofSum uint32

	region  region.Region // nil without copies
	readers map[int64]int // the open StageReaders, by second
	done    int64         // no reader may open an earlier second
	freed   int64         // the bytes at the start of the file that have no disk space any more
}

// stageMark is the position of the first record of a second, or of a section. A section holds the messages of one topic that
// takes at least minRead of its second, so that other topics can be read without it. The sections end their second.
type stageMark struct {
	second int64
	topic  uint16 // 0 unless it is a section
	pos    int64
}

// secondOf converts a second of the message clock, or else of the wall clock, to a second of the run.
func (r *stagedRun) secondOf(second int64, messageClock bool) int64 {
	if messageClock {
		return second - r.lead
	}
	return second
}

// firstMark returns the index of the first mark in or after a second.
func (r *stagedRun) firstMark(second int64) int {
	return sort.Search(len(r.marks), func(i int) bool { return r.marks[i].second >= second })
}

// markPos returns the position of mark i, or the length after the last mark.
func (r *stagedRun) markPos(i int) int64 {
	if i == len(r.marks) {
		return r.length
	}
	return r.marks[i].pos
}

func (r *stagedRun) diskBytes() int64 { return r.length - r.freed }

// NewStage returns an empty Stage in opts.Dir. Load adds the runs of an earlier process.
func NewStage(opts Options, original Original) *Stage { return &Stage{opts: opts, original: original} }

func (s *Stage) file(r *stagedRun) string { return path.Join(s.opts.Dir, chunkName(r.from)) }

// Load opens the runs that match the commit log, which ends at logEnd, and deletes all other files. It returns the log offset
// at which the next run may begin, also with an error.
func (s *Stage) Load(logEnd int64) (next int64, err error) {
	found, err := s.opts.FS.List(s.opts.Dir)
	if err != nil {
		return 0, fmt.Errorf("timer: %w", err)
	}
	var runs []*stagedRun
	used := make(map[string]bool)
	for _, e := range found {
		name := path.Join(s.opts.Dir, e.Name)
		if !strings.HasSuffix(name, indexEnd) {
			continue
		}
		r, invalid := s.open(name, next, logEnd)
		if invalid != nil {
			s.opts.Log.WithError(invalid).WithField("file", name).Info("discarding staged timer messages; the commit log has them")
			continue
		}
		runs, next = append(runs, r), r.to
		used[name], used[s.file(r)] = true, true
	}
	s.mu.Lock()
	s.runs = runs
	s.mu.Unlock()
	for _, e := range found {
		if name := path.Join(s.opts.Dir, e.Name); !used[name] {
			err = errors.Join(err, s.opts.FS.Remove(name))
		}
	}
	s.onDisk.Store(s.Bytes())
	return next, err
}

// open maps the run of an index file, if the run lies in the log range [from, to).
func (s *Stage) open(index string, from, to int64) (*stagedRun, error) {
	b, err := s.opts.FS.ReadFile(index)
	if err != nil {
		return nil, err
	}
	r := new(stagedRun)
	if err := r.decodeIndex(b); err != nil {
		return nil, err
	}
	if r.from < from || r.to > to || indexFile(s.file(r)) != index {
		return nil, errOtherLog
	}
	if r.length == 0 {
		return r, nil
	}
	if sum, err := s.sumOf(r.proof); err != nil || sum != r.proofSum {
		return nil, errors.Join(errOtherLog, err)
	}
	return r, s.mapRun(r)
}

var errOtherLog = errors.New("timer: the run does not match the commit log")

func (s *Stage) sumOf(e Entry) (sum uint32, err error) {
	err = s.original(e.LogOffset, e.Size, func(record []byte) { sum = crc32.Checksum(record, castagnoli) })
	return sum, err
}

func (s *Stage) mapRun(r *stagedRun) (err error) {
	if r.region, err = s.opts.FS.Open(s.file(r), int(r.length)); err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	region.ReadAhead(r.region, false) // a StageReader requests what it needs
	return nil
}

func (r *stagedRun) unmap() error {
	if r.region == nil {
		return nil
	}
	return r.region.Close()
}

// Close unmaps the runs, which invalidates all records that were found in them.
func (s *Stage) Close() (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range slices.Concat(s.runs, s.dropped) {
		err = errors.Join(err, r.unmap())
	}
	s.runs, s.dropped = nil, nil
	return err
}

// stageKey is the order between two marks: by second, then the cancels, then the messages in the order of their delivery.
type stageKey struct{ slot, ms, logOffset int64 }

func stageKeyOf(e *Entry, slot int64) stageKey {
	if e.Flags != 0 {
		return stageKey{slot, -1, e.LogOffset}
	}
	return stageKey{slot, min(max(e.Due-slot*1000, 0), 1000), e.LogOffset}
}

func (r *stagedRun) keyOf(e *Entry, slot int64) stageKey {
	key := stageKeyOf(e, slot)
	if r.version1 {
		key.ms = min(key.ms, 999)
	}
	return key
}

func (k stageKey) compare(o stageKey) int {
	return cmp.Or(cmp.Compare(k.slot, o.slot), cmp.Compare(k.ms, o.ms), cmp.Compare(k.logOffset, o.logOffset))
}

// The index of a staged run is written after its records are durable. docs/internals/formats.md has the layout.
const (
	stageMagic   = "WMQS"
	stageVersion = 2 // version 1 has neither a lead nor sections
)

func (r *stagedRun) appendIndex(b []byte) []byte {
	b = append(append(b, stageMagic...), stageVersion)
	b = appendVarints(b, r.from, r.to, r.last, r.length, r.proof.LogOffset, int64(r.proof.Size), int64(r.proofSum), r.lead, int64(len(r.marks)))
	var last stageMark
	for _, m := range r.marks {
		b, last = appendVarints(b, m.second-last.second, (m.pos-last.pos)/farAlign, int64(m.topic)), m
	}
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func (r *stagedRun) decodeIndex(b []byte) error {
	d, err := indexReader(b, stageMagic, 1)
	r.version1 = err == nil
	if !r.version1 {
		d, err = indexReader(b, stageMagic, stageVersion)
	}
	if err != nil {
		return err
	}
	r.from = d.next(0, math.MaxInt64)
	r.to = d.next(r.from, math.MaxInt64)
	r.last = d.next(0, maxSecond)
	r.length = d.next(0, math.MaxInt32)
	r.proof.LogOffset = d.next(0, r.to)
	r.proof.Size = int32(d.next(0, MaxStaged))
	r.proofSum = uint32(d.next(0, math.MaxUint32))
	if !r.version1 {
		r.lead = d.next(-maxSecond, maxSecond)
	}
	var m stageMark
	for n := d.length(2); n > 0 && !d.bad; n-- {
		m.second += d.next(0, r.last-m.second)
		m.pos += d.next(0, (r.length-m.pos)/farAlign) * farAlign
		if !r.version1 {
			m.topic = uint16(d.next(0, math.MaxUint16))
		}
		r.marks = append(r.marks, m)
	}
	if d.bad || len(d.b) != 0 {
		return fmt.Errorf("%w: invalid run index", ErrDamaged)
	}
	return nil
}
