package journal

import (
	"errors"
	"fmt"
	"path"

	"github.com/wheelmq/wheelmq/store/region"
)

// Found is the result of Replay.
type Found struct {
	Watermark int64 // the last one, or -1
	Ended     bool  // nothing was appended since a clean close
	Damage    Damage
	Corrected int // synced records in which one bit was wrong
}

// Damage counts synced data that cannot be read.
type Damage struct {
	Places int   // unreadable ranges
	Bytes  int64 // their size, where known
	Files  int   // files that are missing or have no header
}

// Any reports whether there is damage.
func (d *Damage) Any() bool { return d.Places > 0 || d.Files > 0 }

// Replay visits every record, oldest first, and prepares the journal for appends. The payload is valid only during
// the call.
func (j *Journal) Replay(visit func(file uint32, kind byte, payload []byte)) (found Found, err error) {
	r := replay{j: j}
	if err := r.load(); err != nil {
		return found, errors.Join(err, r.close())
	}
	for i := range r.files {
		r.scan(i)
	}
	if at, ok := r.closed(); ok {
		r.synced(at)
	}
	r.findEnd()
	r.found.Watermark = r.prune()
	if err := r.discard(); err != nil {
		return found, errors.Join(err, r.close())
	}
	for _, f := range r.files {
		f.each(func(kind byte, payload []byte) {
			if kind < firstOwn {
				visit(f.number, kind, payload)
			}
		})
	}
	r.found.Ended = r.ended()
	return r.found, r.begin()
}

// replay is the state of one Replay.
type replay struct {
	j       *Journal
	files   []*scanned // sorted by number
	durable position   // furthest position known to be synced
	found   Found
	cut     []string // files to delete
}

// scanned is a file with its unreadable ranges.
type scanned struct {
	file
	header    header
	hasHeader bool // the header is valid
	foreign   bool // the header belongs to another journal
	gaps      []gap
	corrected []int // offsets of records
}

// hasData reports whether the file has a header or a record.
func (f *scanned) hasData() bool { return f.hasHeader || f.end > headerSize }

// gap is an unreadable range.
type gap struct{ from, to int }

func (r *replay) load() error {
	entries, err := r.j.opts.FS.List(r.j.opts.Dir)
	if err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	for _, e := range entries {
		number, ok := numberOf(e.Name)
		if !ok {
			continue
		}
		if e.Size < headerSize {
			r.cut = append(r.cut, path.Join(r.j.opts.Dir, e.Name))
			continue
		}
		opened, err := r.j.opts.FS.Open(nameOf(r.j.opts.Dir, number), int(e.Size))
		if err != nil {
			return fmt.Errorf("journal: %w", err)
		}
		f := &scanned{file: file{number: number, region: opened, b: opened.Bytes(), crc: seed(number)}}
		f.header, f.hasHeader = readHeader(f.b)
		f.foreign = f.hasHeader && (f.header.number != number || f.header.epoch != r.j.opts.Epoch)
		f.hasHeader = f.hasHeader && !f.foreign
		r.files = append(r.files, f)
	}
	return nil
}

// scan finds the gaps of a file, up to the end that the next file's header states.
func (r *replay) scan(i int) {
	f := r.files[i]
	if f.foreign {
		return
	}
	if f.hasHeader {
		r.synced(f.header.durable)
	}
	limit, known := len(f.b), false
	if i+1 < len(r.files) && r.files[i+1].hasHeader && r.files[i+1].number == f.number+1 {
		limit, known = min(limit, int(r.files[i+1].header.before)), true
	}
	f.end = headerSize
	for at := headerSize; at < limit; {
		kind, payload, next, ok := f.read(at)
		if !ok && f.correct(at, limit) {
			f.corrected = append(f.corrected, at)
			continue
		}
		if !ok {
			resumed := f.resume(at, limit)
			f.gaps = append(f.gaps, gap{at, resumed})
			at = resumed
			continue
		}
		if m, ok := readMark(payload); kind == kindMark && ok {
			r.synced(m.durable)
		}
		at, f.end = next, next
	}
	if n := len(f.gaps); n > 0 && f.gaps[n-1].to >= limit && !known {
		f.gaps = f.gaps[:n-1] // the unused rest of the file
	}
}

func (r *replay) synced(to position) {
	if r.durable.before(to) {
		r.durable = to
	}
}

// findEnd ends the journal at the first defect after the synced position. Earlier defects count as damage.
func (r *replay) findEnd() {
	for i := range r.files {
		f := r.files[i]
		if (i > 0 && f.number != r.files[i-1].number+1) || !f.hasHeader {
			// The first file's header is synced before any record.
			if !(position{f.number, 0}).before(r.durable) && !(i == 0 && f.hasData()) {
				r.exclude(i, len(r.files))
				break
			}
			r.countHeaderDamage(f)
		}
		if r.endsIn(f) {
			r.exclude(i+1, len(r.files))
			break
		}
	}
	last := uint32(0)
	if n := len(r.files); n > 0 {
		last = r.files[n-1].number
	}
	if r.durable.file > last {
		r.found.Damage.Files += int(r.durable.file - last)
	}
}

// countHeaderDamage counts a missing header, or a missing file before f.
func (r *replay) countHeaderDamage(f *scanned) {
	if f.hasHeader || !f.hasData() {
		r.found.Damage.Files++
		return
	}
	r.found.Damage.Places++
	r.found.Damage.Bytes += headerSize
}

// endsIn counts the damage in a file and reports whether the journal ends there.
func (r *replay) endsIn(f *scanned) bool {
	for _, at := range f.corrected {
		if (position{f.number, uint32(at)}).before(r.durable) {
			r.found.Corrected++
		}
	}
	if synced := int(r.durable.at); f.hasData() && r.durable.file == f.number && synced > f.end {
		f.gaps = append(f.gaps, gap{f.end, synced})
	}
	for n, g := range f.gaps {
		if !(position{f.number, uint32(g.from)}).before(r.durable) {
			f.gaps, f.end = f.gaps[:n], g.from
			return true
		}
		r.found.Damage.Places++
		r.found.Damage.Bytes += int64(g.to - g.from)
	}
	return false
}

// prune excludes removed files that a power cut restored, and returns the last watermark.
func (r *replay) prune() (watermark int64) {
	watermark, oldest := -1, uint32(0)
	for _, f := range r.files {
		if f.hasHeader {
			watermark, oldest = f.header.watermark, max(oldest, f.header.oldest)
		}
		f.each(func(kind byte, payload []byte) {
			if m, ok := readMark(payload); kind == kindMark && ok {
				watermark, oldest = m.watermark, max(oldest, m.oldest)
			}
		})
	}
	n := 0
	for n < len(r.files) && r.files[n].number < oldest {
		n++
	}
	r.exclude(0, n)
	if len(r.files) > 0 && r.files[0].number > oldest {
		r.found.Damage.Files += int(r.files[0].number - oldest)
	}
	return watermark
}

// exclude marks files for deletion.
func (r *replay) exclude(from, to int) {
	for _, f := range r.files[from:to] {
		r.cut = append(r.cut, nameOf(r.j.opts.Dir, f.number))
		_ = f.region.Close() // the file is deleted anyway
	}
	r.files = append(r.files[:from:from], r.files[to:]...)
}

// discard durably deletes the excluded files, because their names may be reused.
func (r *replay) discard() error {
	for _, name := range r.cut {
		if err := r.j.opts.FS.Remove(name); err != nil {
			return fmt.Errorf("journal: %w", err)
		}
	}
	if len(r.cut) == 0 {
		return nil
	}
	if err := r.j.opts.FS.SyncDir(r.j.opts.Dir); err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	return nil
}

// each visits the valid records of a file.
func (f *scanned) each(visit func(kind byte, payload []byte)) {
	for at := headerSize; at < f.end; {
		kind, payload, next, ok := f.read(at)
		if !ok {
			at = f.resume(at, f.end)
			continue
		}
		visit(kind, payload)
		at = next
	}
}

func (r *replay) close() (err error) {
	for _, f := range r.files {
		err = errors.Join(err, f.region.Close())
	}
	return err
}

// begin syncs the replayed files. It leaves the next file to the next Append, so a server without pops has none.
func (r *replay) begin() error {
	j := r.j
	var last *file
	for _, f := range r.files {
		f.end = max(f.end, headerSize)
		if !r.found.Ended && f.number >= r.durable.file {
			region.Rewrite(f.region, 0, f.end) // the previous run may have ended with a failed sync
		}
		if err := f.region.Sync(0, len(f.b)); err != nil {
			return errors.Join(fmt.Errorf("journal: %w", err), r.close())
		}
		f.synced = f.end
		if last != nil {
			f.base = last.base + int64(last.end)
		}
		last = &f.file
		j.files = append(j.files, last)
	}
	j.sealed = true
	if !r.found.Damage.Any() {
		return nil
	}
	j.damagedBelow = r.durable.file + 1
	if last != nil {
		j.damagedBelow = max(j.damagedBelow, last.number+1)
	}
	if _, err := j.roll(); err != nil {
		return errors.Join(err, r.close())
	}
	return nil
}
