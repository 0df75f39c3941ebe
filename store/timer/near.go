package timer

import (
	"errors"
	"fmt"
)

// near stores entries by second: the newest in an open block in memory, the rest in the timer log.
type near struct {
	timerLog *timerLog
	wheel    wheel
	open     openBlocks
	logMax   int64           // end of the last record that an entry references
	damaged  map[int64]int64 // number of missing entries, by second
}

func openNear(opts Options, saved *State, logEnd int64) (*near, error) {
	log, err := openTimerLog(opts, saved)
	if err != nil {
		return nil, err
	}
	n := &near{timerLog: log}
	if saved == nil {
		return n, nil
	}
	n.logMax = saved.LogMax
	for i := range saved.Slots {
		v := &saved.Slots[i]
		if log.find(v.Head) == nil || log.find(v.Tail) == nil {
			err := fmt.Errorf("%w: second %d has blocks in files that the state does not list", ErrDamaged, v.Second)
			return nil, errors.Join(err, log.close())
		}
		n.restore(v)
	}
	if n.logMax > logEnd {
		if err := n.cut(logEnd); err != nil {
			return nil, errors.Join(fmt.Errorf("truncate to commit log offset %d: %w", logEnd, err), log.close())
		}
	}
	return n, nil
}

// restore loads a slot from a saved state.
func (n *near) restore(saved *SlotState) {
	h := n.wheel.make(saved.Second)
	n.wheel.added(h, saved.Second, saved.Oldest)
	s := &h.slots[saved.Second%secondsPerHour]
	s.base = saved.Head
	s.head = saved.Head
	s.tail = saved.Tail
	s.count = saved.Count
	n.wheel.entries += int64(saved.Count) - 1
}

// cut removes the entries whose records start at or after logEnd.
func (n *near) cut(logEnd int64) error {
	var behind []int64
	n.wheel.all(func(second int64, _ *slot) { behind = append(behind, second) })
	n.logMax = logEnd
	for _, second := range behind {
		if err := n.cutSecond(second, logEnd); err != nil {
			return err
		}
	}
	return nil
}

func (n *near) cutSecond(second, logEnd int64) error {
	r := n.read(second)
	defer r.close()
	var kept []Entry
	for {
		item, ok := r.next()
		if !ok {
			break
		}
		if item.LogOffset < logEnd {
			kept = append(kept, item.Entry)
		}
	}
	if r.err != nil {
		return r.err
	}
	if len(kept) == int(n.wheel.slot(second).count) {
		return nil
	}
	n.done(second)
	for _, e := range kept {
		if err := n.add(e, second); err != nil {
			return err
		}
	}
	return nil
}

// add stores an entry. After an error nothing has changed.
func (n *near) add(e Entry, second int64) error {
	h := n.wheel.make(second)
	s := &h.slots[second%secondsPerHour]
	if s.open == noBlock {
		if err := n.begin(s, second); err != nil {
			return err
		}
	}
	block, used := n.open.at(s.open).list(0, blockEntries), &n.open.used[s.open]
	block.set(int(*used), e, second)
	if *used+1 == blockEntries {
		pos, err := n.timerLog.append(second, s.base, block)
		if err != nil {
			return err
		}
		n.filled(s, pos)
	} else {
		*used++
	}
	n.wheel.added(h, second, e.LogOffset)
	n.logMax = max(n.logMax, e.LogOffset+int64(e.Size))
	return nil
}

// filled links the full block written at pos. It replaces the partial blocks written from the same open block.
func (n *near) filled(s *slot, pos int64) {
	if s.base == none {
		s.tail = pos
	}
	s.base, s.head = pos, pos
	n.open.release(s.open)
	s.open = noBlock
}

// begin gives a slot an open block. At the limit it writes and evicts another one.
func (n *near) begin(s *slot, second int64) error {
	s.open = n.open.take(second)
	if s.open != noBlock {
		return nil
	}
	i := n.open.victim()
	old := n.wheel.slot(n.open.at(i).second)
	if err := n.write(old, i); err != nil {
		return err
	}
	old.base, old.open = old.head, noBlock
	n.open.release(i)
	s.open = n.open.take(second)
	return nil
}

// write appends the unwritten entries of an open block to the timer log as a partial block.
func (n *near) write(s *slot, i int32) error {
	o, entries := n.open.at(i), n.open.unwritten(i)
	if entries.len() == 0 {
		return nil
	}
	pos, err := n.timerLog.append(o.second, s.head, entries)
	if err != nil {
		return err
	}
	if s.head == none {
		s.tail = pos
	}
	s.head, o.written = pos, int(n.open.used[i])
	return nil
}

// done drops the entries of a second.
func (n *near) done(second int64) {
	s := n.wheel.slot(second)
	if s == nil {
		return
	}
	if s.open != noBlock {
		n.open.release(s.open)
	}
	n.wheel.remove(second)
}

func (n *near) count(second int64) int64 {
	if s := n.wheel.slot(second); s != nil {
		return int64(s.count)
	}
	return 0
}

func (n *near) stats() Stats {
	s := Stats{Near: n.wheel.entries, Files: len(n.timerLog.chunks)}
	for _, lost := range n.damaged {
		s.Damaged += lost
	}
	for _, c := range n.timerLog.chunks {
		s.NearBytes += min(n.timerLog.end-c.base, n.timerLog.chunkSize)
	}
	return s
}

// state writes the open blocks and fills in the near fields of s.
func (n *near) state(s *State) error {
	if err := n.writeOpen(); err != nil {
		return err
	}
	n.dropChunks()
	n.timerLog.markUnsynced()
	s.ChunkSize = int32(n.timerLog.chunkSize)
	s.LogEnd = n.timerLog.end
	s.LogMax = n.logMax
	for _, c := range n.timerLog.chunks {
		s.Chunks = append(s.Chunks, c.base)
	}
	s.Slots = make([]SlotState, 0, n.wheel.live())
	n.wheel.all(func(second int64, at *slot) {
		s.Slots = append(s.Slots, SlotState{Second: second, Head: at.head, Tail: at.tail, Count: at.count, Oldest: at.oldest})
	})
	return nil
}

func (n *near) writeOpen() error {
	for i := range int32(len(n.open.slabs) * slabBlocks) {
		if o := n.open.at(i); int(n.open.used[i]) > o.written {
			if err := n.write(n.wheel.slot(o.second), i); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropChunks drops the files that no slot's chain spans.
func (n *near) dropChunks() {
	if len(n.timerLog.chunks) < 2 {
		return
	}
	// Each chain adds 1 at its first chunk and -1 after its last, so a prefix sum counts the chains on a chunk.
	passed := make([]int32, len(n.timerLog.chunks)+1)
	n.wheel.all(func(_ int64, s *slot) {
		if s.head != none {
			passed[n.timerLog.index(s.tail)]++
			passed[n.timerLog.index(s.head)+1]--
		}
	})
	sum, i := int32(0), 0
	n.timerLog.drop(func(*chunk) bool {
		sum += passed[i]
		i++
		return sum > 0
	})
}

// openBlock collects the newest entries of a second until they fill a block.
type openBlock struct {
	second  int64
	written int // entries already written as partial blocks
	entries [blockEntries * entrySize]byte
	topics  [blockEntries * topicSize]byte
}

// list returns the entries [from, to).
func (o *openBlock) list(from, to int) entryList {
	return entryList{o.entries[from*entrySize : to*entrySize], o.topics[from*topicSize : to*topicSize]}
}

const (
	noBlock    = int32(-1)
	slabBlocks = 64
	// maxOpenBlocks bounds the memory of open blocks, 1.1 KiB each.
	maxOpenBlocks = 10_816
)

// openBlocks is a slab allocator of open blocks.
type openBlocks struct {
	slabs []*[slabBlocks]openBlock
	// used counts the entries of each block. It is a separate dense array so that an add only writes to the block and
	// does not stall on a cache miss.
	used       []uint8
	free       []int32
	lastVictim int32
}

func (o *openBlocks) at(i int32) *openBlock { return &o.slabs[i/slabBlocks][i%slabBlocks] }

func (o *openBlocks) entries(i int32) entryList { return o.at(i).list(0, int(o.used[i])) }

// unwritten returns the entries of a block that are not in the timer log.
func (o *openBlocks) unwritten(i int32) entryList {
	return o.at(i).list(o.at(i).written, int(o.used[i]))
}

// take returns an empty block, or noBlock at the limit.
func (o *openBlocks) take(second int64) int32 {
	if len(o.free) == 0 {
		made := int32(len(o.slabs) * slabBlocks)
		if made >= maxOpenBlocks {
			return noBlock
		}
		o.slabs = append(o.slabs, new([slabBlocks]openBlock))
		o.used = append(o.used, make([]uint8, slabBlocks)...)
		for i := made + slabBlocks - 1; i >= made; i-- {
			o.free = append(o.free, i)
		}
	}
	i := o.free[len(o.free)-1]
	o.free = o.free[:len(o.free)-1]
	b := o.at(i)
	b.second, b.written = second, 0
	return i
}

func (o *openBlocks) release(i int32) {
	o.used[i] = 0
	o.free = append(o.free, i)
}

// victim picks a block to evict, round robin.
func (o *openBlocks) victim() int32 {
	for {
		o.lastVictim = (o.lastVictim + 1) % int32(len(o.slabs)*slabBlocks)
		if o.used[o.lastVictim] > 0 {
			return o.lastVictim
		}
	}
}
