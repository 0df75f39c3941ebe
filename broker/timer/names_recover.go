package timer

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/tidwall/btree"

	"github.com/wheelmq/wheelmq/message"
	wheel "github.com/wheelmq/wheelmq/store/timer"
)

// savedNames is the index of named timers in a checkpoint.
type savedNames struct {
	tree     *btree.BTreeG[*named]
	replaced []*named
}

// snapshot returns the index, or nil if it is empty.
func (n *names) snapshot() *savedNames {
	if n.count.Load() == 0 && len(n.replaced) == 0 {
		return nil
	}
	return &savedNames{n.tree.Copy(), slices.Collect(maps.Values(n.replaced))}
}

func (n *names) restore(saved *savedNames) {
	if saved == nil {
		return
	}
	for _, t := range saved.tree.Items() {
		n.set(*t, t.phase)
	}
	for _, t := range saved.replaced {
		n.queueCancel(t)
	}
}

// endDelivered ends the timers whose message was delivered before the start. The replay then finds their next runs.
func (n *names) endDelivered() {
	for offset := range n.replaced {
		if n.state.delivered.has(offset) {
			n.forgive(offset)
		}
	}
	for _, t := range n.tree.Items() {
		if t.phase == phaseWaiting && n.handled(t) {
			n.set(*t, phaseEnded)
		}
	}
}

// farNames rebuilds the index from the far records that the commit log no longer has.
type farNames struct {
	names   *names
	found   []*named
	removed map[int64]bool // by log offset
}

func (f *farNames) add(second int64, item *wheel.Item, v *message.View) {
	if !isNamed(v.Properties) {
		return
	}
	p, _ := parseRecord(v, f.names.records.precisionMs)
	if item.Flags&wheel.CancelRef != 0 && p.supersedes != nil {
		f.removed[p.supersedes.LogOffset] = true
	} else if t := namedOf(v, &p, second, item.LogOffset); t != nil {
		f.found = append(f.found, t)
	}
}

// index gives each name to its latest record that is not cancelled.
func (f *farNames) index() {
	for _, t := range f.found {
		offset := t.id.CommitLogOffset
		if old := f.names.get(t.name); !f.removed[offset] && (old == nil || old.id.CommitLogOffset < offset) {
			f.names.set(*t, phaseWaiting)
		}
	}
}

// Flags of a saved name.
const (
	savedWall = 1 << iota
	savedEnded
)

// append encodes the index; docs/formats.md has the layout.
func (s *savedNames) append(b []byte) []byte {
	var plan []byte
	for _, list := range [][]*named{s.tree.Items(), s.replaced} {
		b = binary.AppendVarint(b, int64(len(list)))
		for _, t := range list {
			var flags int64
			if t.id.Wall {
				flags |= savedWall
			}
			if t.phase == phaseEnded {
				flags |= savedEnded
			}
			for _, n := range [...]int64{flags, t.id.Second, t.id.CommitLogOffset, t.dueMs, int64(t.uniq)} {
				b = binary.AppendVarint(b, n)
			}
			plan = t.plan.appendTo(plan[:0])
			b = append(binary.AppendVarint(b, int64(len(t.name))), t.name...)
			b = append(binary.AppendVarint(b, int64(len(plan))), plan...)
		}
	}
	return b
}

func (d *decoder) names() *savedNames {
	s := &savedNames{tree: newNameTree()}
	for _, t := range d.namedList() {
		s.tree.Load(t)
	}
	s.replaced = d.namedList()
	return s
}

func (d *decoder) namedList() (list []*named) {
	for n := d.number(); n > 0 && !d.bad; n-- {
		flags := d.number()
		t := &named{id: ID{flags&savedWall != 0, d.number(), d.number()}, dueMs: d.number(), uniq: uint64(d.number())}
		if flags&savedEnded != 0 {
			t.phase = phaseEnded
		}
		t.name = string(d.bytes())
		var ok bool
		if t.plan, ok = parsePlan(d.bytes()); !ok {
			d.bad = true
		}
		list = append(list, t)
	}
	return list
}
