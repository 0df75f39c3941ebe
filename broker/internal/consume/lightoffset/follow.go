package lightoffset

import (
	"fmt"

	"github.com/wheelmq/wheelmq/message"
)

// follow reads the records that the table lacks. After a rewrite it rebuilds the table, so that dropped offsets disappear.
func (t *Table) follow() {
	l := &t.log
	defer l.replays.Add(1)
	l.mu.Lock()
	defer l.mu.Unlock()
	// Without a readable header the replay begins earlier than it must, and reports the record.
	newest := l.header
	_ = l.queue.Last(func(v *message.View) error { return newest.parse(v.Body) })
	if _, used := t.Pinned(); !used || (l.next > 0 && newest.from == l.from) {
		t.replay(l.next, t.positions)
		return
	}
	positions := make(map[string]*position, t.Len())
	l.header = newest
	l.bytes, l.tableBytes = 0, 0
	t.replay(newest.from, positions)
	l.keepFrom.Store(newest.from)
	for key := range positions {
		l.tableBytes += int64(len(key))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.positions, t.imported = positions, newest.imported
}

// replay applies records to positions. t.log.mu is held.
func (t *Table) replay(from int64, positions map[string]*position) {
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
	next, missed := t.log.queue.Follow(from, func(v *message.View) error {
		t.log.bytes += int64(len(v.Body))
		body = append(body[:0], v.Body...) // a page fault must not happen under t.mu
		return eachEntry(body, apply)
	})
	t.log.next = next
	if missed != nil {
		t.noteDamage(missed.At, missed.Err)
	}
}

// noteDamage shows a skipped record in the health check.
func (t *Table) noteDamage(at int64, err error) {
	err = fmt.Errorf("record %d of %s is unreadable, so some light queues may deliver messages again: %w", at, message.TopicLightOffsets, err)
	if t.log.damage.Note(err) {
		t.opts.Log.WithError(err).Error("cannot read all offsets of light queues")
	}
}
