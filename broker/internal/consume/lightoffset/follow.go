package lightoffset

import (
	"errors"
	"fmt"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// follow reads the records that the table lacks. After a rewrite it rebuilds the table, so that dropped offsets disappear.
func (t *Table) follow() {
	l := &t.log
	l.mu.Lock()
	defer l.mu.Unlock()
	q := t.opts.Store.Queue([]byte(message.TopicLightOffsets), 0)
	if q == nil {
		return
	}
	end := q.Max()
	newest, found := t.newestHeader(q, end)
	if !found {
		return
	}
	if l.next > 0 && newest.from == l.from {
		t.replay(q, l.next, end, t.positions)
		return
	}
	from, positions := max(newest.from, q.Min()), make(map[string]*position, t.Len())
	l.header, l.bytes = newest, 0
	t.replay(q, from, end, positions)
	if first, ok := q.Unit(from); ok {
		l.pin.Store(first.CommitLogOffset)
	}
	var tableBytes int64
	for key := range positions {
		tableBytes += int64(len(key))
	}
	t.rewritten(tableBytes)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.positions, t.imported = positions, newest.imported
}

// newestHeader returns the header of the last readable record that the table lacks.
func (t *Table) newestHeader(q *store.ConsumeQueue, end int64) (h header, found bool) {
	for at := end - 1; !found && at >= max(q.Min(), t.log.next); at-- {
		t.read(q, at, func(newest header, _ []byte) error {
			h, found = newest, true
			return nil
		})
	}
	return h, found
}

// replay applies records to positions. t.log.mu is held.
func (t *Table) replay(q *store.ConsumeQueue, from, end int64, positions map[string]*position) {
	apply := func(key []byte, at position) {
		t.mu.Lock()
		defer t.mu.Unlock()
		switch p := positions[string(key)]; {
		case at.offset == none:
			delete(positions, string(key))
		case p == nil:
			positions[string(key)] = new(at)
		default:
			*p = at
		}
	}
	var body []byte
	for at := from; at < end; at++ {
		t.read(q, at, func(_ header, stored []byte) error {
			t.log.bytes += int64(len(stored))
			body = append(body[:0], stored...) // a page fault must not happen under t.mu
			return eachEntry(body, apply)
		})
	}
	t.log.next = end
}

// read passes a record to use. A damaged record is skipped and shows in the health check: groups may get messages again.
func (t *Table) read(q *store.ConsumeQueue, at int64, use func(header, []byte) error) {
	if err := t.withBody(q, at, use); err != nil {
		err = fmt.Errorf("record %d of %s is unreadable, so some light queues may deliver messages again: %w",
			at, message.TopicLightOffsets, err)
		if t.log.damage.Note(err) {
			t.opts.Log.WithError(err).Error("cannot read all offsets of light queues")
		}
	}
}

func (t *Table) withBody(q *store.ConsumeQueue, at int64, use func(header, []byte) error) error {
	unit, ok := q.Unit(at)
	if !ok {
		return errors.New("its queue lacks it")
	}
	var v message.View
	var failed error
	err := t.opts.Store.With(unit.CommitLogOffset, unit.Size, &v, func() {
		var h header
		if h, failed = parseHeader(v.Body); failed == nil {
			failed = use(h, v.Body)
		}
	})
	return errors.Join(err, failed)
}
