package offline

import (
	"slices"

	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// queue is a consume queue with the unexpired units [min, max).
type queue struct {
	kept  int64 // the first readable offset; it differs from min if the topic has a retention of its own
	d     *Dir
	topic string
	id    int32
	below string // its directory within store.ConsumeQueueDir
	files []mappedFile

	min, max int64

	region region.Region // mapping of file at, used by unit
	at     mappedFile
}

// open sets min after the fillers and the expired units, and max at the first empty unit of the last files.
func (q *queue) open() (err error) {
	if q.files, err = q.d.list(q.dir()); err != nil || len(q.files) == 0 {
		return err
	}
	q.min = q.files[0].start / store.UnitSize
	n, err := q.count(q.files[0], func(u store.Unit) bool { return u.CommitLogOffset == 0 && u.Size == store.FillerSize })
	if err != nil {
		return err
	}
	q.min += n
	for i := len(q.files) - 1; i >= 0; i-- {
		if n, err = q.count(q.files[i], func(u store.Unit) bool { return u.Size > 0 }); err != nil {
			return err
		}
		q.max = q.files[i].start/store.UnitSize + n
		if n > 0 {
			break
		}
	}
	q.min = min(q.min, q.max)
	if logMin := q.d.logMin(); logMin > 0 {
		if q.min, err = q.first(q.min, func(u store.Unit) bool { return u.CommitLogOffset >= logMin }); err != nil {
			return err
		}
	}
	q.kept = q.min
	if rule, ok := q.d.rules[q.topic]; ok {
		q.kept, err = q.first(0, func(u store.Unit) bool { return u.Size != store.FillerSize && u.CommitLogOffset >= rule.Below })
	}
	return err
}

func (q *queue) dir() string {
	return store.ConsumeQueueDir + "/" + q.below
}

// count counts the leading units that satisfy wanted.
func (q *queue) count(f mappedFile, wanted func(store.Unit) bool) (n int64, err error) {
	r, err := q.d.fs.Open(f.name, 0)
	if err != nil {
		return 0, err
	}
	for b := r.Bytes(); len(b) >= store.UnitSize && wanted(store.DecodeUnit(b)); b = b[store.UnitSize:] {
		n++
	}
	return n, r.Close()
}

// first returns the offset of the first wanted unit in [from, max), or max.
func (q *queue) first(from int64, wanted func(store.Unit) bool) (int64, error) {
	first := q.max
	err := q.each(from, func(offset int64, u store.Unit) bool {
		if !wanted(u) {
			return true
		}
		first = offset
		return false
	})
	return first, err
}

// each visits the units [from, max) until visit returns false. Units of a missing file are left
// out.
func (q *queue) each(from int64, visit func(offset int64, u store.Unit) bool) error {
	for _, f := range q.files {
		first, last := f.start/store.UnitSize, (f.start+f.size)/store.UnitSize
		if last <= from || first >= q.max {
			continue
		}
		r, err := q.d.fs.Open(f.name, 0)
		if err != nil {
			return err
		}
		goOn := true
		for at := max(from, first); at < min(last, q.max) && goOn; at++ {
			goOn = visit(at, store.DecodeUnit(r.Bytes()[(at-first)*store.UnitSize:]))
		}
		if err := r.Close(); err != nil || !goOn {
			return err
		}
	}
	return nil
}

// unit reads one unit of [min, max). Its file stays mapped until unmap, because access is sequential.
func (q *queue) unit(offset int64) (store.Unit, error) {
	at := offset * store.UnitSize
	if q.region == nil || at < q.at.start || at >= q.at.start+q.at.size {
		q.unmap()
		i := slices.IndexFunc(q.files, func(f mappedFile) bool { return at >= f.start && at+store.UnitSize <= f.start+f.size })
		if i < 0 {
			return store.Unit{}, nil
		}
		r, err := q.d.fs.Open(q.files[i].name, 0)
		if err != nil {
			return store.Unit{}, err
		}
		q.region, q.at = r, q.files[i]
	}
	return store.DecodeUnit(q.region.Bytes()[at-q.at.start:]), nil
}

func (q *queue) unmap() {
	if q.region != nil {
		// Unmapping a valid mapping cannot fail.
		_ = q.region.Close()
		q.region = nil
	}
}

// position returns a unit's file and byte position.
func (q *queue) position(offset int64) (file string, at int64) {
	for _, f := range q.files {
		if at := offset*store.UnitSize - f.start; at >= 0 && at < f.size {
			return f.name, at
		}
	}
	return q.dir(), offset * store.UnitSize
}
