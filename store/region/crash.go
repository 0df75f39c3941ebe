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
		left.b, left.synced = left.copied(f.synced), left.copied(f.synced)
	})
}

// copied copies b into memory owned by f, skipping zero pages.
func (f *memoryFile) copied(b []byte) []byte {
	out := f.fs.zeros(f, len(b))
	for at := 0; at < len(b); at += memoryPage {
		if page := b[at:min(at+memoryPage, len(b))]; !bytes.Equal(page, zeroPage[:len(page)]) {
			copy(out[at:], page)
		}
	}
	return out
}

var zeroPage [memoryPage]byte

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
	clone.mapped = m.mapped
	for _, name := range sortedNames(names) {
		// A directory sorts before its entries. An entry's directory may be lost.
		dir := path.Dir(name)
		if names[dir] != names[name].parent || (dir != "." && clone.names[dir] == nil) {
			continue
		}
		f := &memoryFile{fs: clone, dir: names[name].dir, parent: clone.names[dir]}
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
	b := append([]byte(nil), f.synced...)
	if len(f.b) > len(b) && next().whole() {
		b = append(b, make([]byte, len(f.b)-len(b))...)
	}
	for at := 0; at < len(b); at += memoryPage {
		end := min(at+memoryPage, len(b))
		if bytes.Equal(b[at:end], f.b[at:end]) {
			continue
		}
		for s, kept := at, next(); s < end; s, kept = s+sector, kept>>1 {
			if kept&1 == 1 {
				copy(b[s:min(s+sector, end)], f.b[s:end])
			}
		}
	}
	left.b, left.synced = b, append([]byte(nil), b...)
}

// WriteBack makes random unsynced pages durable, as a kernel may.
func (m *Memory) WriteBack(rng *rand.Rand) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range sortedNames(m.names) {
		f := m.names[name]
		f.mu.Lock()
		for at := 0; at < len(f.b); at += memoryPage {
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
