// Package bitset implements a set of queue offsets that moves along with its queue.
package bitset

import (
	"bytes"
	"math/bits"
	"slices"
)

// Set is a set of non-negative offsets. It takes one bit per offset between its lowest and highest member. The zero
// value is empty. Its JSON form is stored and must not change.
type Set struct {
	First int64  `json:"first"` // the offset of the lowest bit of Bits[0]
	Bits  []byte `json:"bits"`
}

func (s *Set) end() int64 { return s.First + 8*int64(len(s.Bits)) }

// Has reports whether offset is a member.
func (s *Set) Has(offset int64) bool {
	i := offset - s.First
	return i >= 0 && offset < s.end() && s.Bits[i/8]&(1<<(i%8)) != 0
}

// Add adds an offset and reports whether it is new.
func (s *Set) Add(offset int64) bool {
	switch {
	case s.Has(offset):
		return false
	case len(s.Bits) == 0:
		s.First = offset
	case offset < s.First:
		n := (s.First - offset + 7) / 8
		s.First, s.Bits = s.First-8*n, append(make([]byte, n), s.Bits...)
	}
	i := offset - s.First
	s.Bits = append(s.Bits, make([]byte, max(0, int(i/8)+1-len(s.Bits)))...)
	s.Bits[i/8] |= 1 << (i % 8)
	return true
}

// Remove removes the members in [from, to) and returns their number.
func (s *Set) Remove(from, to int64) (n int64) {
	for offset := max(from, s.First); offset < min(to, s.end()); offset++ {
		if i := offset - s.First; s.Has(offset) {
			s.Bits[i/8] &^= 1 << (i % 8)
			n++
		}
	}
	rest := bytes.TrimLeft(s.Bits, "\x00")
	s.First += 8 * int64(len(s.Bits)-len(rest))
	s.Bits = bytes.TrimRight(rest, "\x00")
	return n
}

// Keep removes the members outside [from, to) and returns their number.
func (s *Set) Keep(from, to int64) int64 {
	n := s.Remove(s.First, from)
	return n + s.Remove(to, s.end())
}

// Count returns the number of members.
func (s *Set) Count() (n int64) {
	for _, b := range s.Bits {
		n += int64(bits.OnesCount8(b))
	}
	return n
}

// Clone returns a copy.
func (s *Set) Clone() Set { return Set{s.First, slices.Clone(s.Bits)} }
