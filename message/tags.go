package message

import (
	"encoding/binary"
	"unicode/utf8"
)

// TagsHash is Java's String.hashCode of UTF-8 text, sign extended. It is the tagsCode of a
// queue unit; no tags give 0.
func TagsHash(tags []byte) int64 { return int64(JavaHash(0, tags)) }

// powers of 31 mod 2^32, for hashing up to eight characters at a time.
var powers = func() (p [9]uint32) {
	p[0] = 1
	for i := 1; i < len(p); i++ {
		p[i] = 31 * p[i-1]
	}
	return p
}()

// hashWord hashes the eight ASCII characters of w: the four pairs side by side, then the two halves. Leading zeros add
// nothing.
func hashWord(w uint64) uint32 {
	const bytes, pairs, pow2 = 0x00FF00FF00FF00FF, 0x0000FFFF0000FFFF, 31 * 31
	w = (w&bytes)*31 + (w>>8)&bytes
	w = (w&pairs)*pow2 + (w>>16)&pairs
	return uint32(w)*pow2*pow2 + uint32(w>>32)
}

// JavaHash continues Java's String.hashCode h, initially 0, over the UTF-16 units of UTF-8 text.
func JavaHash(h int32, text []byte) int32 {
	n, at, all := uint32(h), 0, uint64(0)
	for ; at < len(text)-7; at += 8 {
		w := binary.LittleEndian.Uint64(text[at:])
		n, all = n*powers[8]+hashWord(w), all|w
	}
	if rest := text[at:]; len(rest) > 0 {
		w := lastBytes(rest)
		n, all = n*powers[len(rest)%8]+hashWord(w), all|w
	}
	if all&highBits != 0 {
		return hashUnicode(uint32(h), text)
	}
	return int32(n)
}

// lastBytes returns one to seven bytes at the end of a little-endian word. Its loads may overlap.
func lastBytes(b []byte) uint64 {
	n := len(b)
	first := uint(64-8*n) % 64
	if n >= 4 {
		return uint64(binary.LittleEndian.Uint32(b))<<first | uint64(binary.LittleEndian.Uint32(b[n-4:]))<<32
	}
	return (uint64(b[0])|uint64(b[n/2])<<(n/2*8%64))<<first | uint64(b[n-1])<<56
}

func hashUnicode(n uint32, text []byte) int32 {
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRune(text[i:])
		i += size
		if r >= 0x10000 {
			r -= 0x10000
			n = 31*n + uint32(0xD800+r>>10)
			n = 31*n + uint32(0xDC00+r&0x3FF)
			continue
		}
		n = 31*n + uint32(r)
	}
	return int32(n)
}
