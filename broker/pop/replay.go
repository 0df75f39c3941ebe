package pop

import "github.com/wheelmq/wheelmq/broker/offset"

// apply replays one journal record.
func (r *recovery) apply(file uint32, kind byte, payload []byte) {
	b := reader{b: payload}
	id := b.window()
	if kind == recordWindow {
		r.declared(&b, id)
		return
	}
	w := r.s.at(id)
	if w == nil || b.err != nil {
		r.unread++
		if b.err == nil {
			r.undeclared[id] = true
		}
		return
	}
	switch kind {
	case recordPopped:
		r.popped(w, file, &b)
	case recordInFlight:
		popTime, invisible, as := b.int(), b.int(), state(b.int())
		b.offsets(0, func(offset int64) { w.hold(offset, entry{popTime, popTime + invisible, file, as}) })
	case recordRemoved:
		b.offsets(0, func(offset int64) { r.removed(w, offset) })
	case recordRevived:
		r.revived(w, &b)
	case recordCursor:
		w.cursor = b.int()
		w.block = nil
		w.file = file
	case recordBlock:
		r.block(w, file, &b)
	case recordDropped:
		r.s.forget(w)
	}
	if b.err != nil {
		r.unread++
	}
}

// maxWindows is the highest window ID accepted from a record.
const maxWindows = 1 << 24

func (r *recovery) declared(b *reader, id uint32) {
	k := Key{Group: b.text(), Topic: b.text(), QueueID: int32(b.int())}
	if b.err != nil || id > maxWindows {
		r.unread++
		return
	}
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	if int(id) < len(r.s.byID) && r.s.byID[id] != nil {
		return
	}
	delete(r.undeclared, id) // its next pop shows what is unknown
	r.s.add(k, id)
}

func (r *recovery) popped(w *Window, file uint32, b *reader) {
	base, next, popTime, invisible := b.int(), b.int(), b.int(), b.int()
	if b.err != nil {
		return
	}
	switch {
	case w.cursor == offset.None:
		r.heads = append(r.heads, span{w, 0, base})
	case base > w.cursor:
		r.gaps = append(r.gaps, span{w, w.cursor, base})
	}
	w.cursor, w.file = next, file
	b.offsets(base, func(offset int64) { w.hold(offset, entry{popTime, popTime + invisible, file, 0}) })
	now := popTime
	if len(b.b) > 0 {
		now -= b.int()
	}
	w.dropExpiredBlock(now)
}

func (r *recovery) removed(w *Window, offset int64) {
	if w.flights.find(offset) != nil {
		w.remove(offset)
	}
}

func (r *recovery) revived(w *Window, b *reader) {
	offset, popTime, copyAt := b.int(), b.int(), b.int()
	e := w.flights.find(offset)
	if b.err != nil || e == nil || e.popTime != popTime {
		return
	}
	if copyAt >= r.logEnd {
		r.lostCopies = append(r.lostCopies, position{w, offset})
		return
	}
	w.remove(offset)
}

func (r *recovery) block(w *Window, file uint32, b *reader) {
	if cursor, block := b.int(), b.block(); b.err == nil {
		w.cursor = cursor
		w.block = block
		w.file = file
	}
}
