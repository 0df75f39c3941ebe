package keytable

import (
	"encoding/binary"
	"runtime"

	"github.com/wheelmq/wheelmq/internal/base/offheap"
)

// A Bloom filter consists of lines of the size of a cache line. A key sets one bit in each of the eight words of one
// line, and about 3 in 1,000 absent keys pass.
const (
	lineBytes   = 64
	lineData    = lineBytes - 4 // the checksum takes half of the last word
	keysPerLine = 34
)

func linesFor(keys int) int { return (keys + keysPerLine - 1) / keysPerLine }

// lineOf returns the offset of a key's line in a filter.
func lineOf(hash uint64, lines int) int { return int(hash>>32*uint64(lines)>>32) * lineBytes }

// bitsOf returns the position of a key's bit in each word of a line: six bits for each word, and five for the last.
func bitsOf(hash uint64) uint64 { return hash * 0x9e3779b97f4a7c15 >> 17 }

func mayHold(line *[lineBytes]byte, hash uint64) bool {
	bits, all := bitsOf(hash), uint64(1)
	for at := 0; at < lineBytes; at += 8 {
		all &= binary.LittleEndian.Uint64(line[at:]) >> (bits & 63)
		bits >>= 6
	}
	return all != 0
}

func setBits(line *[lineBytes]byte, hash uint64) {
	bits := bitsOf(hash)
	for at := 0; at < lineBytes; at += 8 {
		binary.LittleEndian.PutUint64(line[at:], binary.LittleEndian.Uint64(line[at:])|1<<(bits&63))
		bits >>= 6
	}
}

// appendFilter appends the filter that will be at an offset of a run.
func appendFilter(out []byte, id uint64, offset int, hashes []uint64) []byte {
	from, lines := len(out), linesFor(len(hashes))
	out = append(out, make([]byte, lines*lineBytes)...)
	filter := out[from:]
	for _, hash := range hashes {
		setBits((*[lineBytes]byte)(filter[lineOf(hash, lines):]), hash)
	}
	for at := 0; at < len(filter); at += lineBytes {
		binary.LittleEndian.PutUint32(filter[at+lineData:], checksum(id, offset+at, filter[at:at+lineData]))
	}
	return out
}

// lineIsWhole verifies the line at an offset of a run.
func (r *run) lineIsWhole(offset int) bool {
	line := r.data[offset : offset+lineBytes]
	return binary.LittleEndian.Uint32(line[lineData:]) == checksum(r.id, offset, line[:lineData])
}

// filterCopy holds the verified filters of a run in memory that the system does not evict. The bytes are valid as long as
// the filterCopy is reachable.
type filterCopy = offheap.Array[byte]

func (r *run) copyFilters() error {
	c := offheap.New[byte](r.filterBytes)
	for _, s := range r.sections {
		end := s.filter + s.lines*lineBytes
		r.await(s.filter, end)
		if err := r.checkLines(s.filter, end); err != nil {
			return err
		}
		copy(c.Items[s.copied:], r.data[s.filter:end])
	}
	r.filters.Store(c)
	return nil
}

func (r *run) checkLines(from, to int) error {
	for at := from; at < to; at += lineBytes {
		if !r.lineIsWhole(at) {
			return r.damaged("filter", at)
		}
	}
	return nil
}

// passes reports whether a section may hold the key with this hash.
func (r *run) passes(s *section, hash uint64, mayWait bool) (bool, error) {
	line := lineOf(hash, s.lines)
	if c := r.filters.Load(); c != nil {
		passes := mayHold((*[lineBytes]byte)(c.Items[s.copied+line:]), hash)
		runtime.KeepAlive(c)
		return passes, nil
	}
	at := s.filter + line
	if err := r.need(at, at+lineBytes, mayWait); err != nil {
		return false, err
	}
	// A damaged line lets every key pass, which only costs a read of the blocks.
	return mayHold((*[lineBytes]byte)(r.data[at:]), hash) || !r.lineIsWhole(at), nil
}
