package lightoffset

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// MaxOffsets bounds the table, because any client can commit under any name.
const MaxOffsets = 10_000_000

const (
	// none is the offset of a group that has not committed.
	none = offset.None
	// unborn is the log offset of a position that was committed before its queue had a message.
	unborn int64 = -1
	// separator stands between the queue and the group in a key.
	separator = "\x00"
	// visitsPerLock bounds how long a scan keeps the event loops waiting.
	visitsPerLock = 256
)

// Options configure a Table.
type Options struct {
	Store     *store.Store
	WireClock clock.Clock
	Log       logrus.FieldLogger
	Standby   bool
	// Limit replaces MaxOffsets if it is not 0.
	Limit int
}

// Table is safe for concurrent use. Get and Set never wait, and allocate only for a new offset.
type Table struct {
	opts    Options
	tasks   *tasks.Group
	loop    *tasks.Loop
	standby atomic.Bool

	mu        sync.Mutex // guards the fields below
	positions map[string]*position
	key       []byte // scratch
	unwritten changes
	imported  int64 // see Import

	log logState
}

// position is a group's offset in a queue. logOffset dates the commit, to tell the queue from a later one of the same name.
type position struct{ logOffset, offset int64 }

// New returns the offsets that the log of a store holds.
func New(opts Options) *Table {
	opts.Limit = cmp.Or(opts.Limit, MaxOffsets)
	t := &Table{opts: opts, tasks: tasks.New(opts.WireClock), positions: make(map[string]*position)}
	t.loop = t.tasks.NewLoop(t.step)
	t.unwritten.recordBytes = int(min(maxRecordBytes, opts.Store.CommitLogFileSize()/4))
	t.standby.Store(opts.Standby)
	t.log.queue = logstate.Queue{Store: opts.Store, Clock: opts.WireClock, Topic: message.TopicLightOffsets, Damaged: t.noteDamage}
	t.follow()
	return t
}

// Get returns a group's offset in a light queue, or -1.
func (t *Table) Get(group, queue []byte) int64 {
	t.mu.Lock()
	at := position{offset: none}
	if p := t.positions[string(t.keyOf(group, queue))]; p != nil {
		at = *p
	}
	t.mu.Unlock()
	if at.offset == none || t.void(borrow(queue), at) {
		return none
	}
	return at.offset
}

// Set commits an offset, at most the queue's end. It reports false if the table is full.
func (t *Table) Set(group, queue []byte, offset int64) bool {
	at := t.within(borrow(queue), offset)
	t.mu.Lock()
	defer t.mu.Unlock()
	key := t.keyOf(group, queue)
	switch p := t.positions[string(key)]; {
	case p == nil && len(t.positions) >= t.opts.Limit:
		return false
	case p == nil:
		t.positions[string(key)] = new(at)
	case p.offset == at.offset && !t.void(borrow(queue), *p):
		return true
	default:
		*p = at
	}
	t.changed(borrow(key), at)
	return true
}

// within returns the position for a commit now, with the offset limited to the queue's end.
func (t *Table) within(queue string, offset int64) position {
	last := t.opts.Store.Published() - 1
	q, exists := t.opts.Store.Light(queue)
	if !exists {
		return position{logOffset: unborn}
	}
	return position{logOffset: max(last, q.Born), offset: min(max(offset, 0), q.Max)}
}

// void reports whether a position belongs to a queue that was deleted.
func (t *Table) void(queue string, at position) bool {
	if at.logOffset == unborn {
		return false
	}
	q, exists := t.opts.Store.Light(queue)
	return !exists || !q.Continues(at.logOffset)
}

// keyOf returns a key that is valid while t.mu is held.
func (t *Table) keyOf(group, queue []byte) []byte {
	t.key = append(append(append(t.key[:0], queue...), separator...), group...)
	return t.key
}

func splitKey(key string) (queue, group string) {
	queue, group, _ = strings.Cut(key, separator)
	return queue, group
}

// borrow returns text without a copy, for a callee that does not keep it.
func borrow(text []byte) string { return unsafe.String(unsafe.SliceData(text), len(text)) }

// changed notes a change for the log. What clients commit on a slave stays in its memory. t.mu is held.
func (t *Table) changed(key string, at position) {
	if !t.standby.Load() && t.unwritten.add(key, at) {
		t.loop.Wake()
	}
}

// Len returns the number of offsets, with void ones that no rewrite has dropped yet.
func (t *Table) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.positions)
}

// scan visits every position with t.mu held. Now and then scan unlocks and calls pause. An error from pause ends the scan.
func (t *Table) scan(visit func(key string, at position), pause func() error) error {
	t.mu.Lock()
	visits := 0
	for key, p := range t.positions {
		visit(key, *p)
		visits++
		if visits%visitsPerLock != 0 {
			continue
		}
		t.mu.Unlock()
		if err := pause(); err != nil {
			return err
		}
		t.mu.Lock()
	}
	t.mu.Unlock()
	return nil
}

// each is scan without a pause that can fail.
func (t *Table) each(visit func(key string, at position)) {
	_ = t.scan(visit, func() error { runtime.Gosched(); return nil })
}

// Each visits all offsets. Visit must not call the table.
func (t *Table) Each(visit func(group, queue string, offset int64)) {
	t.each(func(key string, at position) {
		if queue, group := splitKey(key); !t.void(queue, at) {
			visit(group, queue, at.offset)
		}
	})
}

// Groups returns the groups that have an offset in a queue, sorted. It reads the whole table.
func (t *Table) Groups(queue string) (groups []string) {
	prefix := queue + separator
	t.each(func(key string, at position) {
		if group, ok := strings.CutPrefix(key, prefix); ok && !t.void(queue, at) {
			groups = append(groups, group)
		}
	})
	slices.Sort(groups)
	return groups
}

// DeleteGroup forgets a group's offsets. It reads the whole table. A slave gets the deletion from the log.
func (t *Table) DeleteGroup(group string) {
	if t.standby.Load() {
		return
	}
	suffix := separator + group
	t.each(func(key string, _ position) {
		if strings.HasSuffix(key, suffix) {
			delete(t.positions, key)
			t.changed(key, position{offset: none})
		}
	})
}

// Import takes over the offsets of RocketMQ's file, once for each version of that file.
func (t *Table) Import(version int64, offsets []offset.LightOffset) error {
	t.mu.Lock()
	known := t.imported == version || (t.imported != 0 && t.standby.Load()) // a slave's own file is older than the log
	t.mu.Unlock()
	if known || len(offsets) == 0 {
		return nil
	}
	for _, o := range offsets {
		if !t.Set([]byte(o.Group), []byte(o.Queue), t.opts.Store.LightOffsetFromRocketMQ(o.Queue, o.Offset)) {
			return fmt.Errorf("the store has more than %d offsets of light queues", t.opts.Limit)
		}
	}
	t.mu.Lock()
	t.imported = version
	t.unwritten.drop() // force a rewrite, which records the version only after all offsets
	t.mu.Unlock()
	return nil
}
