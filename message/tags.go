package message

import (
	"encoding/binary"
	"unicode/utf8"
)

// TagsHash is Java's String.hashCode of UTF-8 text, sign extended. It is the tagsCode of a
// queue unit; no tags give 0.
func TagsHash(tags []byte) int64 { return int64(JavaHash(0, tags)) }

// Powers of 31 mod 2^32, for hashing eight characters at a time.
const (
	pow2 = 31 * 31
	pow4 = pow2 * pow2
	pow8 = pow4 * pow4 % (1 << 32)
)

// JavaHash continues Java's String.hashCode h, initially 0, over the UTF-16 units of UTF-8 text.
func JavaHash(h int32, text []byte) int32 {
	n := uint32(h)
	for ; len(text) >= 8; text = text[8:] {
		w := binary.LittleEndian.Uint64(text)
		if w&highBits != 0 {
			break
		}
		// Hash the four pairs side by side in one word, then the two halves.
		const bytes, pairs = 0x00FF00FF00FF00FF, 0x0000FFFF0000FFFF
		w = (w&bytes)*31 + (w>>8)&bytes
		w = (w&pairs)*pow2 + (w>>16)&pairs
		n = n*pow8 + uint32(w)*pow4 + uint32(w>>32)
	}
	for i := 0; i < len(text); {
		if c := text[i]; c < utf8.RuneSelf {
			n = 31*n + uint32(c)
			i++
			continue
		}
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
