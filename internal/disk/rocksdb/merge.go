package rocksdb

import (
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"slices"
	"strings"
)

// keyTrailer follows each key in a table: its sequence number and its kind.
const keyTrailer = 8

// entry is one version of a key.
type entry struct {
	key, value []byte
	sequence   uint64
	kind       byte
}

// setKey splits a key with its trailer, and reports whether it has one.
func (e *entry) setKey(internal []byte) bool {
	at := len(internal) - keyTrailer
	if at < 0 {
		return false
	}
	trailer := binary.LittleEndian.Uint64(internal[at:])
	e.key = internal[:at]
	e.sequence, e.kind = trailer>>8, byte(trailer)
	return true
}

// compareEntries orders by key, and the versions of a key from the newest.
func compareEntries(a, b *entry) int {
	return cmp.Or(bytes.Compare(a.key, b.key), cmp.Compare(b.sequence, a.sequence))
}

// deletedRange deletes the versions before sequence of the keys in [from, to).
type deletedRange struct {
	from, to string
	sequence uint64
}

// A cursor returns entries in the order of compareEntries, each valid until the next call, and then nil.
type cursor interface {
	next() (*entry, error)
	close()
}

// head is a cursor with its current entry.
type head struct {
	cursor
	entry *entry
}

// heads implements heap.Interface.
type heads []head

func (h heads) Len() int           { return len(h) }
func (h heads) Less(i, j int) bool { return compareEntries(h[i].entry, h[j].entry) < 0 }
func (h heads) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *heads) Push(x any)        { *h = append(*h, x.(head)) }

func (h *heads) Pop() any {
	*h = (*h)[:len(*h)-1]
	return nil
}

// merger finds the live version of each key. It opens a table when it reaches the table's first key.
type merger struct {
	dir      directory
	unopened []tableInfo // by first key
	heads    heads
	ahead    []deletedRange // that begin after the current key, by their beginning
	around   []deletedRange // that hold the current key
}

func (m *merger) each(visit func(key, value []byte) error) error {
	var last []byte
	for first := true; ; first = false {
		if err := m.openReached(); err != nil || len(m.heads) == 0 {
			return err
		}
		if e := m.heads[0].entry; first || !bytes.Equal(e.key, last) {
			last = append(last[:0], e.key...)
			if e.kind == kindPut && !m.inDeletedRange(e) {
				if err := visit(e.key, e.value); err != nil {
					return err
				}
			}
		}
		if err := m.advance(); err != nil {
			return err
		}
	}
}

func (m *merger) openReached() error {
	for len(m.unopened) > 0 && (len(m.heads) == 0 || m.unopened[0].from <= string(m.heads[0].entry.key)) {
		t, err := m.dir.openTable(m.unopened[0])
		if err != nil {
			return err
		}
		m.unopened = m.unopened[1:]
		if err := m.add(t, t.ranges); err != nil {
			return err
		}
	}
	return nil
}

// add takes over a cursor.
func (m *merger) add(c cursor, ranges []deletedRange) error {
	if len(ranges) > 0 {
		m.ahead = append(m.ahead, ranges...)
		slices.SortFunc(m.ahead, func(a, b deletedRange) int { return strings.Compare(a.from, b.from) })
	}
	e, err := c.next()
	if e == nil {
		c.close()
		return err
	}
	heap.Push(&m.heads, head{c, e})
	return nil
}

func (m *merger) advance() error {
	top := &m.heads[0]
	e, err := top.next()
	if e == nil {
		top.close()
		heap.Pop(&m.heads)
		return err
	}
	top.entry = e
	heap.Fix(&m.heads, 0)
	return nil
}

// inDeletedRange must be called with ascending keys.
func (m *merger) inDeletedRange(e *entry) bool {
	for len(m.ahead) > 0 && m.ahead[0].from <= string(e.key) {
		m.around, m.ahead = append(m.around, m.ahead[0]), m.ahead[1:]
	}
	m.around = slices.DeleteFunc(m.around, func(r deletedRange) bool { return r.to <= string(e.key) })
	return slices.ContainsFunc(m.around, func(r deletedRange) bool { return r.sequence > e.sequence })
}

func (m *merger) close() {
	for _, h := range m.heads {
		h.close()
	}
}
