package region

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
)

// sector is the unit that a disk writes atomically. A page may tear between sectors.
const sector = 512

// Crash returns the state after a power cut that loses everything unsynced. Concurrent writes are allowed.
func (m *Memory) Crash() *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.clone(m.kept, func(f, left *memoryFile) {
		f.mu.Lock()
		defer f.mu.Unlock()
		left.fill(len(f.synced), f.readDurable)
	})
}

// fill gives a new file the durable content that read yields page by page. Pages of zeros take no memory.
func (f *memoryFile) fill(size int, read func(page []byte, at int)) {
	f.b, f.synced = f.fs.zeros(f, size), f.fs.zeros(f, size)
	buffer := make([]byte, min(size, memoryPage))
	for at := 0; at < size; at += memoryPage {
		page := buffer[:min(memoryPage, size-at)]
		read(page, at)
		if isZero(page) {
			continue
		}
		copy(f.b[at:], page)
		if f.appendOnly {
			f.syncAppended(at + len(page))
		} else {
			copy(f.synced[at:], page)
		}
	}
}

var zeroPage [memoryPage]byte

func isZero(page []byte) bool { return bytes.Equal(page, zeroPage[:len(page)]) }

// PowerCut returns one possible state after a power cut. Each unsynced page, file size and directory change is kept
// or lost independently, and pages may tear. The result is determined by rng.
func (m *Memory) PowerCut(rng *rand.Rand) *Memory {
	// Many cuts keep nearly everything or nearly nothing.
	spared := []float64{0, 0.1, 0.5, 0.9, 1}[rng.IntN(5)]
	return m.powerCut(func() sectorMask {
		switch {
		case rng.IntN(8) == 0:
			return sectorMask(rng.Uint32())
		case rng.Float64() < spared:
			return kept
		default:
			return lost
		}
	})
}

// Killed returns the state after a process kill, which keeps all writes.
func (m *Memory) Killed() *Memory { return m.powerCut(func() sectorMask { return kept }) }

// sectorMask has a bit for each sector of an unsynced page that survives.
type sectorMask uint8

const (
	lost sectorMask = 0
	kept sectorMask = 1<<(memoryPage/sector) - 1
)

// whole reports whether an atomic change survives.
func (f sectorMask) whole() bool { return f&1 == 1 }

func (m *Memory) powerCut(next func() sectorMask) *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	names := make(map[string]*memoryFile, len(m.kept))
	maps.Copy(names, m.kept)
	for _, v := range m.moves {
		if next().whole() {
			v.apply(names)
		}
	}
	return m.clone(names, func(f, left *memoryFile) { f.copySurviving(left, next) })
}

// clone builds a tree from names, with contents set by fill. Caller holds mu.
func (m *Memory) clone(names map[string]*memoryFile, fill func(f, left *memoryFile)) *Memory {
	clone := NewMemory()
	clone.mapped, clone.appendOnly = m.mapped, m.appendOnly
	for _, name := range sortedNames(names) {
		// A directory sorts before its entries. An entry's directory may be lost.
		dir := path.Dir(name)
		if names[dir] != names[name].parent || (dir != "." && clone.names[dir] == nil) {
			continue
		}
		f := &memoryFile{fs: clone, dir: names[name].dir, parent: clone.names[dir], appendOnly: names[name].appendOnly}
		fill(names[name], f)
		clone.names[name], clone.kept[name] = f, f
	}
	return clone
}

func sortedNames(names map[string]*memoryFile) []string {
	list := make([]string, 0, len(names))
	for name := range names {
		list = append(list, name)
	}
	slices.Sort(list)
	return list
}

// copySurviving fills left with the content that survives the power cut.
func (f *memoryFile) copySurviving(left *memoryFile, next func() sectorMask) {
	f.mu.Lock()
	defer f.mu.Unlock()
	size := len(f.synced)
	if len(f.b) > size && next().whole() {
		size = len(f.b)
	}
	left.fill(size, func(page []byte, at int) {
		f.readDurable(page, at)
		written := f.b[at : at+len(page)]
		if bytes.Equal(page, written) {
			return
		}
		for s, kept := 0, next(); s < len(page); s, kept = s+sector, kept>>1 {
			if kept&1 == 1 {
				copy(page[s:min(s+sector, len(page))], written[s:])
			}
		}
	})
}

// WriteBack makes random unsynced pages durable, as a kernel may.
func (m *Memory) WriteBack(rng *rand.Rand) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range sortedNames(m.names) {
		f := m.names[name]
		f.mu.Lock()
		for at := 0; at < len(f.b) && !f.appendOnly; at += memoryPage {
			end := min(at+memoryPage, len(f.b))
			dirty := end > len(f.synced) || !bytes.Equal(f.b[at:end], f.synced[at:end])
			if dirty && rng.IntN(4) == 0 {
				f.sizeSynced()
				copy(f.synced[at:end], f.b[at:end])
			}
		}
		f.mu.Unlock()
	}
}
