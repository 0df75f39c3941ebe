package compression

import (
	"bytes"
	"errors"
)

const (
	maxListedBody = 4 << 20 // what a producer may send by default
	maxListBytes  = 32 << 20
)

// Budget bounds what one list of messages decompresses. The zero value has spent nothing.
type Budget struct{ spent int64 }

// Decompress returns the content of a body in a format, and the format "". It returns its arguments if the format is ""
// already, or if the body is corrupt, too large for a list or beyond the budget.
func (b *Budget) Decompress(body []byte, format string) (content []byte, remaining string) {
	if format == "" || b.spent >= maxListBytes {
		return body, format
	}
	var plain bytes.Buffer
	err := expand(&plain, body, min(maxListedBody, maxListBytes-b.spent))
	b.spent += int64(plain.Len())
	if err != nil {
		return body, format
	}
	return plain.Bytes(), ""
}

// Head returns the first n bytes of the content of a compressed body, or of the body itself if it cannot be read.
func Head(body []byte, n int) []byte {
	var plain bytes.Buffer
	if err := expand(&plain, body, int64(n)); err == nil || plain.Len() > n {
		body = plain.Bytes()
	}
	return body[:min(len(body), n)]
}

// Contains reports whether the first MaxBytes of the content of a compressed body contain text. It does not hold the
// content in memory.
func Contains(body, text []byte) bool {
	return len(text) == 0 || errors.Is(expand(&finder{text: text}, body, MaxBytes), errFound)
}

var errFound = errors.New("the text is found")

// A finder fails with errFound when its text has been written to it.
type finder struct{ text, recent []byte }

func (f *finder) Write(p []byte) (int, error) {
	f.recent = append(f.recent, p...)
	if bytes.Contains(f.recent, f.text) {
		return 0, errFound
	}
	f.recent = append(f.recent[:0], f.recent[max(0, len(f.recent)-len(f.text)):]...)
	return len(p), nil
}
