package keytable

import "bytes"

// cursor yields entries in the order of their keys. An entry is valid until the next call.
type cursor interface {
	next(e *entry) (ok bool, err error)
}

// runCursor walks the data blocks of a run.
type runCursor struct {
	run     *run
	section int
	at, end int // of block
	block   block
	i       int
	key     []byte
	awaited int // the file is in memory up to here
	ahead   int // bytes of the next read
}

const maxReadAhead = 512 << 10

// from returns a cursor at the first key that is not less than key.
func (r *run) from(key []byte) (*runCursor, error) {
	c := &runCursor{run: r, section: r.sectionOf(key)}
	if c.section < 0 {
		c.section = 0
		return c, nil
	}
	s := &r.sections[c.section]
	var err error
	if c.at, err = r.blockOf(s, key, true); err != nil {
		return nil, err
	}
	if c.block, c.end, err = r.readBlock(s, c.at, true); err != nil {
		return nil, err
	}
	i, _, ok := c.block.search(key)
	if !ok {
		return nil, r.damaged("block", c.at)
	}
	c.i = i
	return c, nil
}

func (c *runCursor) next(e *entry) (bool, error) {
	if c.i == c.block.count() {
		if ok, err := c.nextBlock(); !ok {
			return false, err
		}
	}
	if !c.block.entry(c.i, e) {
		return false, c.run.damaged("block", c.at)
	}
	c.i++
	c.key = append(append(c.key[:0], c.block.prefix...), e.key...)
	e.key = c.key
	return true, nil
}

func (c *runCursor) nextBlock() (ok bool, err error) {
	r := c.run
	if c.end >= r.sections[c.section].index {
		if c.section == len(r.sections)-1 {
			return false, nil
		}
		c.section++
		c.end = r.sections[c.section].from
	}
	s := &r.sections[c.section]
	c.at, c.i = c.end, 0
	if min(c.at+blockBytes, s.index) > c.awaited {
		c.ahead = min(max(2*c.ahead, 8*blockBytes), maxReadAhead)
		c.awaited = min(c.at+c.ahead, s.index)
		r.await(c.at, c.awaited)
	}
	c.block, c.end, err = r.verifyBlock(s, c.at, true)
	return err == nil, err
}

// mergeCursor yields the newest entry of each key of several cursors.
type mergeCursor struct {
	heads   []*head // by key, and newest first among equal keys
	yielded int     // so many of the first heads hold the key that was yielded last
}

type head struct {
	entry
	cursor cursor
	age    int
}

// mergeLayers returns a cursor from key on. The layers are newest first.
func mergeLayers(layers []*layer, key []byte) (*mergeCursor, error) {
	m := &mergeCursor{yielded: len(layers)}
	for age, l := range layers {
		c, err := l.from(key)
		if err != nil {
			return nil, err
		}
		m.heads = append(m.heads, &head{cursor: c, age: age})
	}
	return m, nil
}

func (m *mergeCursor) next(e *entry) (bool, error) {
	for ; m.yielded > 0; m.yielded-- {
		if err := m.advance(m.yielded - 1); err != nil {
			return false, err
		}
	}
	if len(m.heads) == 0 {
		return false, nil
	}
	*e = m.heads[0].entry
	m.yielded = 1
	for m.yielded < len(m.heads) && bytes.Equal(m.heads[m.yielded].key, e.key) {
		m.yielded++
	}
	return true, nil
}

// advance moves head i to its next entry, and restores the order of the heads from i on.
func (m *mergeCursor) advance(i int) error {
	h := m.heads[i]
	ok, err := h.cursor.next(&h.entry)
	if !ok {
		m.heads = append(m.heads[:i], m.heads[i+1:]...)
		return err
	}
	for ; i+1 < len(m.heads); i++ {
		other := m.heads[i+1]
		if order := bytes.Compare(h.key, other.key); order < 0 || (order == 0 && h.age < other.age) {
			break
		}
		m.heads[i] = other
	}
	m.heads[i] = h
	return nil
}
