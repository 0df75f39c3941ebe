package message

import (
	"encoding/binary"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/wheelmq/wheelmq/internal/base/word"
)

// TagsHash is Java's String.hashCode of UTF-8 text, sign extended. It is the tagsCode of a
// queue unit; no tags give 0.
func TagsHash(tags []byte) int64 { return int64(JavaHash(0, tags)) }

// JavaHash continues Java's String.hashCode h, initially 0, over the UTF-16 units of UTF-8 text.
func JavaHash(h int32, text []byte) int32 {
	le := binary.LittleEndian
	var last uint64 // ends with the last character
	switch n := len(text); {
	case n >= 8:
		last = le.Uint64(text[n-8:])
	case n >= 4:
		last = uint64(le.Uint32(text))<<(64-8*n) | uint64(le.Uint32(text[n-4:]))<<32
	default:
		return hashUnicode(h, text)
	}
	for ; len(text) > 8; text = text[8:] {
		w := le.Uint64(text)
		if w&word.HighBits != 0 {
			return hashUnicode(h, text)
		}
		h = h*powers[8] + hashWord(w)
	}
	if last&word.HighBits != 0 {
		return hashUnicode(h, text)
	}
	// The last word overlaps the one before. Zeros in place of the overlap add nothing to the hash.
	overlap := 8 * uint(8-len(text)) % 64
	return h*powers[len(text)] + hashWord(last>>overlap<<overlap)
}

// powers[n] is 31 to the power of n, which a hash is multiplied by for n more characters.
var powers = func() (p [9]int32) {
	p[0] = 1
	for n := 1; n < len(p); n++ {
		p[n] = 31 * p[n-1]
	}
	return p
}()

// hashWord returns the hash of eight ASCII characters, of which the lowest byte is the first.
func hashWord(w uint64) int32 {
	const evenBytes, evenPairs = 0x00FF00FF00FF00FF, 0x0000FFFF0000FFFF
	pairs := w&evenBytes*31 + w>>8&evenBytes
	halves := pairs&evenPairs*(31*31) + pairs>>16&evenPairs
	return int32(halves)*(31*31*31*31) + int32(halves>>32)
}

func hashUnicode(h int32, text []byte) int32 {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		text = text[size:]
		if high, low := utf16.EncodeRune(r); high != utf8.RuneError {
			h, r = 31*h+high, low
		}
		h = 31*h + r
	}
	return h
}
