package store

import (
	"hash/maphash"

	"github.com/wheelmq/wheelmq/internal/base/offheap"
)

// lightHash stands for a name in memory. Senders cannot predict it, and among a billion names two have the same with a
// chance of 1 in 10^11.
type lightHash struct {
	place uint64
	check uint32
}

var placeSeed, checkSeed = maphash.MakeSeed(), maphash.MakeSeed()

func hashOfName(name string) lightHash {
	return lightHash{maphash.String(placeSeed, name), uint32(maphash.String(checkSeed, name))}
}

func hashOfBytes(name []byte) lightHash {
	return lightHash{maphash.Bytes(placeSeed, name), uint32(maphash.Bytes(checkSeed, name))}
}

// lightID tells a queue from all others, also from earlier ones of its name.
type lightID struct {
	born  int64
	index uint16 // of the name in that record, with the marks below
}

// No record has so many names that its indexes reach these marks.
const (
	partialIndex = 1 << 14 // see LightQueue.Partial
	adoptedIndex = 1 << 15 // the queue had no record in the log, and born only counts such queues
)

// lightEntry is the 48 bytes that memory holds of a queue.
type lightEntry struct {
	place          uint64
	check          uint32
	oldest         uint32 // no readable unit points below this log file; see fileNumber
	born, min, max int64
	storedAndIndex int64 // LastStored, and in the low 16 bits the index of its lightID
}

func (e *lightEntry) id() lightID { return lightID{e.born, uint16(e.storedAndIndex)} }

func (e *lightEntry) stored() int64 { return e.storedAndIndex >> 16 }

func (e *lightEntry) setStored(ms int64) { e.storedAndIndex = ms<<16 | int64(e.id().index) }

func (e *lightEntry) hash() lightHash { return lightHash{e.place, e.check} }

func (e *lightEntry) queue() LightQueue {
	return LightQueue{Born: e.born, Min: e.min, Max: e.max, LastStored: e.stored(), Partial: e.id().index >= partialIndex}
}

const (
	// The first chunk is small, because most stores have few light queues.
	firstChunkEntries = 1 << 8
	chunkEntries      = 1 << 15
	// Each shard grows by itself, so that no append waits for a large table to grow.
	lightShards = 256
)

// lightEntries is a hash table without a pointer for each entry. Entries are numbered from 1.
type lightEntries struct {
	chunks []*offheap.Array[lightEntry]
	shards []lightShard
	count  int
	used   uint32 // the highest number so far
	free   uint32 // the first free number, or 0; a free entry has the next one in check, and no oldest file
}

// lightShard holds the numbers of entries by open addressing; 0 is a free slot.
type lightShard struct {
	slots []uint32
	count int
}

func (t *lightEntries) at(number uint32) *lightEntry {
	if number < firstChunkEntries {
		return &t.chunks[0].Items[number]
	}
	number -= firstChunkEntries
	return &t.chunks[1+number/chunkEntries].Items[number%chunkEntries]
}

func (t *lightEntries) shardOf(place uint64) *lightShard { return &t.shards[place>>32%lightShards] }

// slot returns the index of a hash's slot, or of the free one that it would take.
func (t *lightEntries) slot(shard *lightShard, hash lightHash) uint64 {
	mask := uint64(len(shard.slots) - 1)
	i := hash.place & mask
	for shard.slots[i] != 0 && t.at(shard.slots[i]).hash() != hash {
		i = (i + 1) & mask
	}
	return i
}

// find returns an entry, or nil.
func (t *lightEntries) find(hash lightHash) *lightEntry {
	if t.count == 0 {
		return nil
	}
	shard := t.shardOf(hash.place)
	if shard.count == 0 {
		return nil
	}
	if number := shard.slots[t.slot(shard, hash)]; number != 0 {
		return t.at(number)
	}
	return nil
}

// add stores an entry under a hash that the table does not have.
func (t *lightEntries) add(hash lightHash, e lightEntry) *lightEntry {
	if t.shards == nil {
		t.shards = make([]lightShard, lightShards)
		t.chunks = append(t.chunks, offheap.New[lightEntry](firstChunkEntries))
	}
	shard := t.shardOf(hash.place)
	if 2*shard.count >= len(shard.slots) {
		t.grow(shard)
	}
	number := t.takeNumber()
	e.place, e.check = hash.place, hash.check
	*t.at(number) = e
	shard.insert(hash.place, number)
	shard.count++
	t.count++
	return t.at(number)
}

func (s *lightShard) insert(place uint64, number uint32) {
	mask := uint64(len(s.slots) - 1)
	for s.slots[place&mask] != 0 {
		place++
	}
	s.slots[place&mask] = number
}

func (t *lightEntries) grow(shard *lightShard) {
	old := shard.slots
	shard.slots = make([]uint32, max(4, 2*len(old)))
	for _, number := range old {
		if number != 0 {
			shard.insert(t.at(number).place, number)
		}
	}
}

func (t *lightEntries) takeNumber() uint32 {
	if number := t.free; number != 0 {
		t.free = t.at(number).check
		return number
	}
	t.used++
	if int(t.used) == firstChunkEntries+(len(t.chunks)-1)*chunkEntries {
		t.chunks = append(t.chunks, offheap.New[lightEntry](chunkEntries))
	}
	return t.used
}

// remove drops an entry that the table has.
func (t *lightEntries) remove(hash lightHash) {
	shard := t.shardOf(hash.place)
	i := t.slot(shard, hash)
	number := shard.slots[i]
	shard.slots[i] = 0
	*t.at(number) = lightEntry{check: t.free, oldest: noFile}
	t.free = number
	shard.count--
	t.count--
	// The entries after it may have passed its slot.
	mask := uint64(len(shard.slots) - 1)
	for i = (i + 1) & mask; shard.slots[i] != 0; i = (i + 1) & mask {
		number, shard.slots[i] = shard.slots[i], 0
		shard.insert(t.at(number).place, number)
	}
}
