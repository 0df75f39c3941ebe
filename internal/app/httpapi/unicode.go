package httpapi

import (
	"bytes"
	"unicode/utf8"

	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

// checkUnicode refuses JSON in which the decoder would silently replace something by U+FFFD.
func checkUnicode(body []byte) error {
	if !utf8.Valid(body) {
		at := firstInvalid(body)
		return invalid("the body is not UTF-8: byte %d is 0x%02X; save it as UTF-8, or convert it with iconv", at+1, body[at])
	}
	if err := plaintext.CheckEscapes(body); err != nil {
		return invalid("the body: %v", err)
	}
	return nil
}

// trimJSON drops a byte order mark, the outer blanks, and the null that a generated Go client sends in place of no body.
func trimJSON(body []byte) []byte {
	body = bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\uFEFF")))
	if string(body) == "null" {
		return nil
	}
	return body
}

// firstInvalid returns the index of the first byte that is not UTF-8.
func firstInvalid(text []byte) (at int) {
	for {
		r, size := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && size <= 1 {
			return at
		}
		at += size
	}
}
