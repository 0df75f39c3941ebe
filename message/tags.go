package message

import (
	"unicode/utf16"
	"unicode/utf8"
)

// TagsHash is Java's String.hashCode of UTF-8 text, sign extended. It is the tagsCode of a
// queue unit; no tags give 0.
func TagsHash(tags []byte) int64 { return int64(JavaHash(0, tags)) }

// JavaHash continues Java's String.hashCode h, initially 0, over the UTF-16 units of UTF-8 text.
func JavaHash(h int32, text []byte) int32 {
	for i, c := range text {
		if c >= utf8.RuneSelf {
			return hashUnicode(h, text[i:])
		}
		h = 31*h + int32(c)
	}
	return h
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
