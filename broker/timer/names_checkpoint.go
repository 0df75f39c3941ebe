package timer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/internal/disk/keytable"
	"github.com/wheelmq/wheelmq/store/region"
)

// maxListed is the number of names up to which a clean stop lists them in the checkpoint, as the versions without a
// table expect. It was their default limit.
const maxListed = 250_000

// savedNames is the part of a checkpoint about named timers. It has either the state of their table or their list.
type savedNames struct {
	none               bool   // no name is pending or remembered, so the checkpoint leaves this part out
	rows               []byte // the state of the table
	list               []byte // the encoded list, with its length
	expiredTo, endedTo int64
	counts             map[string]nameCount
	replaced           []*named

	snapshot nameSnapshot // only while the checkpoint is being saved
}

// snapshot returns the part for a checkpoint, or nil if no name was ever used. The caller must release it.
func (n *names) snapshot() *savedNames {
	t := n.table.Load()
	if !t.used && len(n.replaced) == 0 {
		return nil
	}
	return &savedNames{
		none: t.empty() && len(n.replaced) == 0, expiredTo: t.expiredTo.Load(), endedTo: t.endedTo.Load(),
		counts: maps.Clone(t.counts), replaced: slices.Collect(maps.Values(n.replaced)), snapshot: t.snapshot(),
	}
}

func (s *savedNames) release() {
	if s != nil {
		s.snapshot.Release()
	}
}

// restore continues from a checkpoint. It moves a list into the table. The list stays valid until the next checkpoint
// replaces it, so a crash in between only repeats this.
func (n *names) restore(saved *savedNames) {
	if saved == nil {
		return
	}
	t := n.table.Load()
	t.used = true
	t.expiredTo.Store(saved.expiredTo)
	t.savedTo.Store(saved.expiredTo)
	t.endedTo.Store(saved.endedTo)
	for topic, c := range saved.counts {
		t.add(topic, c)
	}
	if saved.list != nil {
		room := fillThrottle{env: n.env, table: t}
		(&decoder{b: saved.list}).eachNamed(func(listed *named) {
			n.set(nil, listed)
			room.wait()
		})
		n.state.version++
	}
	for _, t := range saved.replaced {
		n.queueCancel(t)
	}
}

// prepareLast announces the checkpoint of a clean stop.
func (sv *saver) prepareLast() {
	sv.saveMu.Lock()
	defer sv.saveMu.Unlock()
	sv.last = sv.started
}

// syncNames makes the snapshot in s durable, or lists it. s may be nil.
func (sv *saver) syncNames(s *savedNames) (err error) {
	switch {
	case s == nil:
		return nil
	case sv.last && s.snapshot.table.count.Load() <= maxListed:
		return s.makeList()
	}
	s.rows, err = s.snapshot.Sync()
	if errors.Is(err, keytable.ErrDamaged) {
		sv.loop.Wake()
		return s.snapshot.table.fail(err)
	} else if err != nil {
		return fmt.Errorf("timer: save the timer key table: %w", err)
	}
	return nil
}

// savedNames tells the table that the checkpoint c is durable.
func (sv *saver) savedNames(c *checkpoint) {
	s := c.names
	sv.listed = s != nil && s.list != nil
	if s == nil || sv.listed {
		return
	}
	s.snapshot.table.rows.Saved(s.rows)
	s.snapshot.table.savedTo.Store(s.expiredTo)
	for i, line := range c.timelines {
		if from := sv.endedBelow[i]; from < line.LowWatermark && len(s.counts) > 0 {
			sv.names.endLeftovers(s.snapshot, i == absoluteTimeline, from, line.LowWatermark)
		}
		sv.endedBelow[i] = line.LowWatermark
	}
}

// removeListedNames deletes the closed table if the checkpoint does not need it.
func (sv *saver) removeListedNames() error {
	sv.saveMu.Lock()
	defer sv.saveMu.Unlock()
	if !sv.listed {
		return nil
	}
	if err := sv.opts.FS.Remove(namesDir); err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	return nil
}

// makeList encodes the names of the snapshot.
func (s *savedNames) makeList() error {
	var list []byte
	var count int64
	var invalid error
	if !s.none {
		err := s.snapshot.each(rowName, "", "", func(name, value []byte) bool {
			if logEnd, ended := endOf(value); ended && logEnd <= s.expiredTo {
				return true
			}
			var t *named
			if t, invalid = decodeNamed(string(name), value); invalid == nil {
				list, count = t.appendListed(list), count+1
			}
			return invalid == nil
		})
		if err := errors.Join(err, s.snapshot.table.fail(invalid)); err != nil {
			return err
		}
	}
	s.list = append(binary.AppendVarint(nil, count), list...)
	return nil
}

func (s *savedNames) version() byte {
	if s.list != nil {
		return listVersion
	}
	return tableVersion
}

// append encodes the part; docs/internals/formats.md has the layout.
func (s *savedNames) append(b []byte) []byte {
	if s.list != nil {
		b = append(b, s.list...)
	} else {
		b = append(binary.AppendVarint(b, int64(len(s.rows))), s.rows...)
		for _, n := range [...]int64{s.expiredTo, s.endedTo, int64(len(s.counts))} {
			b = binary.AppendVarint(b, n)
		}
		for _, topic := range slices.Sorted(maps.Keys(s.counts)) {
			b = append(binary.AppendVarint(b, int64(len(topic))), topic...)
			b = binary.AppendVarint(binary.AppendVarint(b, s.counts[topic].names), s.counts[topic].series)
		}
	}
	b = binary.AppendVarint(b, int64(len(s.replaced)))
	for _, t := range s.replaced {
		b = t.appendListed(b)
	}
	return b
}

func (d *decoder) names(version byte) *savedNames {
	s := &savedNames{}
	if version == listVersion {
		rest := d.b
		d.eachNamed(func(*named) {})
		s.list = rest[:len(rest)-len(d.b)]
	} else {
		s.rows, s.counts = slices.Clone(d.bytes()), make(map[string]nameCount)
		s.expiredTo, s.endedTo = d.number(), d.number()
		for n := d.number(); n > 0 && !d.bad; n-- {
			topic := string(d.bytes())
			s.counts[topic] = nameCount{d.number(), d.number()}
		}
	}
	d.eachNamed(func(t *named) { s.replaced = append(s.replaced, t) })
	return s
}

// Flags of a listed name.
const (
	listedWall = 1 << iota
	listedEnded
)

func (t *named) appendListed(b []byte) []byte {
	var flags int64
	if t.id.Wall {
		flags |= listedWall
	}
	if t.phase == phaseEnded {
		flags |= listedEnded
	}
	for _, n := range [...]int64{flags, t.id.Second, t.id.CommitLogOffset, t.dueMs, int64(t.uniq)} {
		b = binary.AppendVarint(b, n)
	}
	var room [valueRoom]byte
	plan := t.plan.appendTo(room[:0])
	b = append(binary.AppendVarint(b, int64(len(t.name))), t.name...)
	return append(binary.AppendVarint(b, int64(len(plan))), plan...)
}

// eachNamed visits the entries of a list.
func (d *decoder) eachNamed(visit func(*named)) {
	for n := d.number(); n > 0 && !d.bad; n-- {
		flags := d.number()
		t := &named{id: ID{flags&listedWall != 0, d.number(), d.number()}, dueMs: d.number(), uniq: uint64(d.number())}
		if flags&listedEnded != 0 {
			t.phase = phaseEnded
		}
		t.name = string(d.bytes())
		var ok bool
		if t.plan, ok = parsePlan(d.bytes()); !ok {
			d.bad = true
			return
		}
		visit(t)
	}
}

// CheckNames reads the whole table of named timers in a stopped store, and returns its directory and its damage.
func CheckNames(files region.FS) (dir string, damage error) {
	b, err := files.ReadFile(checkpointFile)
	if errors.Is(err, fs.ErrNotExist) {
		return namesDir, nil
	} else if err != nil {
		return namesDir, fmt.Errorf("timer: %w", err)
	}
	c, err := decodeCheckpoint(b)
	if err != nil || c.names == nil {
		return namesDir, err
	}
	return namesDir, keytable.Check(files, namesDir, c.names.rows)
}
