package timer

import (
	"fmt"
	"iter"

	"github.com/wheelmq/wheelmq/store/region"
)

// SealedFiles vouches for the bytes that the files hold now. An open Timeline only appends, also for a cancel, and never
// uses an id twice, so its opening, a file and a length identify them. The result may be used without the owner's lock.
func (t *Timeline) SealedFiles() iter.Seq[region.Sealed] {
	near, extents := t.near.timerLog.sealedFiles(t.opening), t.far.written()
	return func(yield func(region.Sealed) bool) {
		for _, f := range near {
			if !yield(f) {
				return
			}
		}
		for _, x := range extents {
			for at := int64(0); at < x.length; at += x.chunk {
				number, length := at/x.chunk, min(x.chunk, x.length-at)
				version := fmt.Sprintf("%x.%x.%x.%x", t.opening, x.id, number, length)
				if !yield(region.Sealed{Name: chunkFile(x.name, number), Version: version, Length: length}) {
					return
				}
			}
		}
	}
}

func (l *timerLog) sealedFiles(opening uint64) (list []region.Sealed) {
	for _, c := range l.chunks {
		if length := min(l.chunkSize, l.end-c.base); length > 0 {
			version := fmt.Sprintf("%x.%x.%x", opening, c.base, length)
			list = append(list, region.Sealed{Name: l.path(c), Version: version, Length: length})
		}
	}
	return list
}

// writtenExtent is the part of a segment or a finished run that holds records.
type writtenExtent struct {
	name          string
	id            uint64
	chunk, length int64
}

func (f *far) written() (list []writtenExtent) {
	for _, segments := range f.segments {
		for _, s := range segments {
			list = append(list, writtenExtent{s.x.name, s.id, s.x.chunk, s.length})
		}
	}
	for _, runs := range []map[int64]*run{f.hours, f.days} {
		for _, r := range runs {
			list = append(list, writtenExtent{r.x.name, r.id, r.x.chunk, r.length})
		}
	}
	return list
}
