package timer

import (
	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/store/region"
)

const (
	// minRead is the smallest read of a timer file. A cloud volume needs no longer for it than for one page.
	minRead = 32 << 10
	// readStep is the size of one sequential read.
	readStep = 256 << 10
)

// A Preview reads the files of one second into the page cache, so that Timeline.Read does not wait for the disk. Any one
// goroutine may run it; only Timeline.Preview and Close belong to the Timeline's owner.
type Preview struct {
	second int64
	log    *timerLog // a snapshot with the files that the chain spans
	base   int64     // newest block of the chain
	open   entryList // the entries that are in memory
	owner  *far      // counts the Preview as a Browser while far is set
	far    *source   // nil without sorted far entries
}

// Preview returns the Preview of a second, or nil if reading it needs neither a timer file nor the record of a cancel.
func (t *Timeline) Preview(second int64) *Preview {
	p := &Preview{second: second, base: none, log: new(timerLog)}
	if s := t.near.wheel.slot(second); s != nil {
		if s.open != noBlock {
			p.open = t.near.open.entries(s.open).clone()
		}
		p.base = s.base
		if p.base != none {
			p.log = t.near.timerLog.hold(s.tail, s.base)
		}
	}
	if r := t.far.hours[hourPeriod(second).n]; r != nil {
		if part, ok := r.part(r.period.part(second)); ok {
			p.far, p.owner = new(r.source(part)), t.far
			t.far.browsers++
		}
	}
	if p.base == none && p.far == nil && len(appendCancels(nil, p.open, second)) == 0 {
		return nil
	}
	return p
}

// hold returns a read-only snapshot of the files between two positions, and keeps them mapped.
func (l *timerLog) hold(from, to int64) *timerLog {
	held := &timerLog{dir: l.dir, chunkSize: l.chunkSize, end: l.end}
	for _, c := range l.chunks {
		if c.base+l.chunkSize > from && c.base <= to {
			c.readers++
			held.chunks = append(held.chunks, c)
		}
	}
	return held
}

// Run reads the near entries and up to farBytes of the far ones. It returns the near cancels, whose records the owner needs
// to load the second. Run stops at corrupt data and leaves it to Timeline.Read to report it.
func (p *Preview) Run(farBytes int64) (cancels []Entry) {
	defer pagefault.Arm().Ignore()
	if p.far != nil {
		p.far.extent.load(p.far.from, min(p.far.to, p.far.from+farBytes))
	}
	cancels = appendCancels(cancels, p.open, p.second)
	loadedFrom := p.log.end // the chain runs backwards
	for pos := p.base; pos != none; {
		if c := p.log.find(pos); c != nil && pos < loadedFrom {
			from := (pos - c.base) / minRead * minRead
			loadRange(c.region, from, from+minRead+maxBlock)
			loadedFrom = c.base + from
		}
		_, entries, prev, err := p.log.block(pos, p.second)
		if err != nil {
			break
		}
		cancels, pos = appendCancels(cancels, entries, p.second), prev
	}
	return cancels
}

func appendCancels(cancels []Entry, entries entryList, second int64) []Entry {
	for entries.len() > 0 {
		if e := entries.pop(second); e.Flags != 0 {
			cancels = append(cancels, e)
		}
	}
	return cancels
}

// Close releases the files.
func (p *Preview) Close() {
	for _, c := range p.log.chunks {
		c.readers--
	}
	p.log.chunks = nil
	if p.far != nil {
		p.owner.browsers--
		p.far = nil
	}
}

// load reads [from, to) into the page cache and leaves nothing mapped. A later access reports any failure.
func (x *extent) load(from, to int64) {
	defer x.close()
	for from < to && x.use(from) == nil {
		end := min(to, x.at+x.chunk)
		loadRange(x.maps[from/x.chunk], from-x.at, end-x.at)
		from = end
	}
}

// loadRange waits until a range is in memory. It reads exactly these pages, whereas a page fault would read as many around them
// as the disk's read-ahead setting allows.
func loadRange(r region.Region, from, to int64) {
	if cache := region.CacheOf(r); cache != nil && !cache.Resident(int(from), int(to)) {
		r.Fetch(int(from), int(to))
		cache.Await(int(from), int(to))
	}
}
