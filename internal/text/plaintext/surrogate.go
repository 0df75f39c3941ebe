package plaintext

import (
	"bytes"
	"fmt"
	"strconv"
	"unicode"
	"unicode/utf16"
)

// escapeSize is the length of an escape such as \u00e9.
const escapeSize = 6

// CheckEscapes refuses JSON with an escape that a decoder would silently replace by U+FFFD.
func CheckEscapes(text []byte) error {
	for rest := text; ; {
		at := bytes.IndexByte(rest, '\\')
		if at < 0 {
			return nil
		}
		rest = rest[at:]
		length := len(`\n`)
		if r := escaped(rest); utf16.IsSurrogate(r) {
			if utf16.DecodeRune(r, escaped(rest[escapeSize:])) == unicode.ReplacementChar {
				return fmt.Errorf("%s is half of a surrogate pair, which UTF-8 cannot hold", rest[:escapeSize])
			}
			length = 2 * escapeSize
		}
		rest = rest[min(length, len(rest)):]
	}
}

// escaped returns the value of the \u escape with which a text begins, or 0.
func escaped(text []byte) rune {
	if len(text) < escapeSize || !bytes.HasPrefix(text, []byte(`\u`)) {
		return 0
	}
	n, _ := strconv.ParseUint(string(text[2:escapeSize]), 16, 16) // the decoder reports a malformed escape
	return rune(n)
}
