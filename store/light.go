package store

import (
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/internal/disk/keytable"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
)

// LightQueue describes a light queue.
type LightQueue struct {
	// Born is the log offset of its first record, so a queue that is made anew has another.
	Born int64
	// Min is the first readable offset, and Max the one after the last.
	Min, Max int64
	// LastStored is when its last record was stored, in ms on the message clock.
	LastStored int64
	// Partial means that the queue was built from a log without its first record. Born is then only a stand-in, which
	// another broker or an earlier start may not share.
	Partial bool
}

// Continues reports whether this is the queue that had a Born, here or on another broker of the group.
func (q LightQueue) Continues(born int64) bool { return born >= q.Born || q.Partial }

// lightQueues holds all light queues: their bounds in memory, and their names, bounds and units in a table on disk.
type lightQueues struct {
	table atomic.Pointer[keytable.Table] // nil until the first light queue
	// floor is a log offset below which no queue has a readable unit, in the table's rows too.
	floor    atomic.Int64
	damage   atomic.Pointer[error] // of the table, or nil
	names    lightNameCache
	bulkRows atomic.Int64 // see keepUp

	mu      sync.RWMutex // guards the fields below; lock it after Store.mu
	entries lightEntries
	parents map[string]*int // the number of lite topics by lightname.PrefixOf
	// ahead holds the queues with records that are appended and not published.
	ahead  map[lightHash]lightAhead
	end    int64 // the log offset after the last record that changed the table
	raised bool  // the Min of some entries is not in their rows
	listed []lightPlace
	key    []byte
	value  []byte

	properties []byte // those of the records that are being appended; guarded by Store.mu

	scanMu sync.Mutex // guards scans
	scans  int

	found lightFindings // only Open writes it
}

// lightAhead is what a queue will be when its last appended record is published.
type lightAhead struct {
	name    string
	at      int64 // the log offset of that record
	next    int64
	stored  int64 // like LightQueue.LastStored
	deleted bool
}

// Light describes a light queue, if it exists. It never waits for the disk.
func (s *Store) Light(name string) (LightQueue, bool) {
	e, ok := s.light.entry(hashOfName(name))
	return e.queue(), ok
}

func (l *lightQueues) entry(hash lightHash) (lightEntry, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if e := l.entries.find(hash); e != nil {
		return *e, true
	}
	return lightEntry{}, false
}

// LightCount returns the number of all light queues if prefix is empty, and that of a parent's lite topics if it is
// lightname.PrefixOf. Other prefixes count nothing.
func (s *Store) LightCount(prefix string) int {
	l := &s.light
	l.mu.RLock()
	defer l.mu.RUnlock()
	if prefix == "" {
		return l.entries.count
	}
	if n := l.parents[prefix]; n != nil {
		return *n
	}
	return 0
}

// countName adds to the number of lite topics of a queue's parent. Caller holds mu.
func (l *lightQueues) countName(name []byte, added int) {
	parent, lite := lightname.Parent(name)
	if !lite {
		return
	}
	prefix := name[:len(lightname.LitePrefix)+len(parent)+1]
	n := l.parents[string(prefix)]
	if n == nil {
		n = new(int)
		l.parents[string(prefix)] = n
	}
	*n += added
	if *n == 0 {
		delete(l.parents, string(prefix))
	}
}

// EachLight visits the light queues whose names begin with prefix and are greater than after, in the order of their
// names, until visit returns false. It may wait for the disk, and holds no lock during visit.
func (s *Store) EachLight(prefix, after string, visit func(name string, q LightQueue) bool) error {
	from := prefix
	if after >= prefix {
		from = after + "\x00"
	}
	if _, rest, ok := lightname.SplitLite(prefix); ok && rest == "" && s.LightCount(prefix) == 0 {
		return nil
	}
	return s.eachLightRow(from, func(name []byte, _ lightRow) bool {
		if len(name) < len(prefix) || string(name[:len(prefix)]) != prefix {
			return false
		}
		e, exists := s.light.entry(hashOfBytes(name))
		return !exists || visit(string(name), e.queue())
	})
}

// eachLightRow visits the table's rows of the queues from a name on.
func (s *Store) eachLightRow(from string, visit func(name []byte, row lightRow) bool) error {
	snapshot := s.light.snapshot()
	if snapshot == nil {
		return nil
	}
	defer snapshot.Release()
	return s.noteLightError(ascendLightRows(snapshot, from, visit))
}

// snapshot returns the table's content for a scan, or nil. Each snapshot leaves a layer in memory, and many of them make
// the table Full, so a frequent scanner waits for the disk in place of the sends.
func (l *lightQueues) snapshot() *keytable.Snapshot {
	const scansPerSync = 16
	table := l.table.Load()
	if table == nil {
		return nil
	}
	l.scanMu.Lock()
	defer l.scanMu.Unlock()
	snapshot := table.Snapshot()
	l.scans++
	if l.scans%scansPerSync == 0 {
		_, _ = snapshot.Sync() // the scan needs no file, and the next checkpoint reports a failure
	}
	return snapshot
}

// lightView returns a ConsumeQueue with the present bounds of a light queue, or nil.
func (s *Store) lightView(name []byte) *ConsumeQueue {
	e, ok := s.light.entry(hashOfBytes(name))
	if !ok {
		return nil
	}
	q := newConsumeQueue(s.queues, LightDir, s.light.names.of(name), 0)
	q.light = lightView{store: s, id: e.id()}
	q.voidBelow = e.born
	q.min.Store(e.min)
	q.max.Store(e.max)
	return q
}

// lightView is where a ConsumeQueue finds the units of a light queue. The queues with files have the zero value.
type lightView struct {
	store *Store
	id    lightID
}

func (q *ConsumeQueue) isLight() bool { return q.light.store != nil }

// units fills dst from an offset on. An offset that no record names reads as a filler.
func (v lightView) units(offset int64, dst []Unit) (int, error) {
	for i := range dst {
		var err error
		if dst[i], err = v.unit(offset + int64(i)); err != nil {
			return i, err
		}
	}
	return len(dst), nil
}

func (v lightView) unit(offset int64) (Unit, error) {
	buffer := lightBuffers.Get().(*lightBuffer)
	defer lightBuffers.Put(buffer)
	value, found, err := v.store.light.table.Load().Get(v.id.appendUnitKey(buffer.key[:0], offset), buffer.value[:0])
	u := Unit{Size: FillerSize}
	if found {
		u, err = decodeLightUnit(value)
	}
	if err != nil {
		return Unit{}, fmt.Errorf("store: read a light queue: %w", v.store.noteLightError(err))
	}
	return u, nil
}

// inMemory reports whether units would return the units in [from, to) without the disk, or fail.
func (v lightView) inMemory(from, to int64) bool {
	buffer := lightBuffers.Get().(*lightBuffer)
	defer lightBuffers.Put(buffer)
	l := &v.store.light
	for ; from < to; from++ {
		if _, _, known := l.table.Load().TryGet(v.id.appendUnitKey(buffer.key[:0], from), buffer.value[:0]); !known {
			return l.damage.Load() != nil || v.store.closing()
		}
	}
	return true
}

// load reads the units in [from, to) into memory. The read that follows reports any failure.
func (v lightView) load(from, to int64) {
	for ; from < to; from++ {
		if _, err := v.unit(from); err != nil {
			return
		}
	}
}

func (v lightView) replace(offset int64, u Unit) {
	v.store.light.table.Load().Put(v.id.appendUnitKey(nil, offset), appendLightUnit(nil, u))
}

// lightBuffer has room for the key and the value of a unit.
type lightBuffer struct{ key, value [32]byte }

var lightBuffers = sync.Pool{New: func() any { return new(lightBuffer) }}

// lightNameCache holds recent names as strings, so that a busy queue allocates none.
type lightNameCache struct {
	slots atomic.Pointer[[4096]atomic.Pointer[string]]
}

func (c *lightNameCache) of(name []byte) string {
	slots := c.slots.Load()
	if slots == nil {
		slots = new([4096]atomic.Pointer[string])
		c.slots.Store(slots)
	}
	slot := &slots[hashOfBytes(name).place%uint64(len(slots))]
	if known := slot.Load(); known != nil && *known == string(name) {
		return *known
	}
	text := string(name)
	slot.Store(&text)
	return text
}

// noFile is the oldest file of a queue without readable units.
const noFile = math.MaxUint32

// fileNumber counts the log's files up to the one with an offset.
func (s *Store) fileNumber(offset int64) uint32 { return uint32(offset / s.commitLog.fileSize) }
