package compression

import (
	"cmp"
	"io"
	"slices"
	"unicode/utf8"
)

// pieceBytes is about how much of a content is in memory at a time.
const pieceBytes = 64 << 10

// Content is what a body holds. It is read in pieces, so a small body that expands to much takes little memory.
type Content struct {
	Size int
	Text bool // it is valid UTF-8
	// Format is that of a body that is corrupt or expands beyond MaxBytes. The content is then the body itself.
	Format string

	body   []byte
	packed bool
}

// ContentOf examines a body in a format, which is "" for a body that is not compressed.
func ContentOf(body []byte, format string) Content {
	if format == "" {
		return Content{Size: len(body), Text: utf8.Valid(body), body: body}
	}
	c := Content{Text: true, body: body, packed: true}
	var whole []byte
	err := c.Each(func(piece []byte) error {
		c.Size += len(piece)
		c.Text = c.Text && utf8.Valid(piece)
		if c.Size <= pieceBytes {
			whole = append(whole, piece...)
		}
		return nil
	})
	switch {
	case err != nil:
		return Content{Size: len(body), Format: format, body: body}
	case c.Size <= pieceBytes:
		c.body, c.packed = whole, false
	}
	return c
}

// Each visits the content in pieces that split no character, until visit returns an error. A piece is valid during the call.
func (c Content) Each(visit func(piece []byte) error) (err error) {
	w := pieceWriter{visit: visit}
	if c.packed {
		err = expand(&w, c.body, MaxBytes)
	} else {
		_, err = w.Write(c.body)
	}
	if err != nil || len(w.rest) == 0 {
		return cmp.Or(w.failure, err)
	}
	return visit(w.rest)
}

// Copy writes the content.
func (c Content) Copy(to io.Writer) error {
	return c.Each(func(piece []byte) error {
		_, err := to.Write(piece)
		return err
	})
}

// Head returns up to n bytes from the start. It splits no character of a text. The result may alias the body.
func (c Content) Head(n int) []byte {
	if !c.packed && 0 < c.Size && c.Size <= n {
		return slices.Clip(c.body)
	}
	head := make([]byte, 0, min(n, c.Size))
	_ = c.Each(func(piece []byte) error { // ContentOf has read it all without an error
		head = append(head, piece[:min(len(piece), n-len(head))]...)
		if len(head) == n {
			return io.EOF
		}
		return nil
	})
	if c.Text {
		return head[:wholeCharacters(head)]
	}
	return head
}

type pieceWriter struct {
	visit   func([]byte) error
	rest    []byte // the start of a character
	failure error  // of visit
}

func (w *pieceWriter) Write(p []byte) (int, error) {
	for chunk := range slices.Chunk(p, pieceBytes) {
		w.rest = append(w.rest, chunk...)
		whole := wholeCharacters(w.rest)
		w.failure = w.visit(w.rest[:whole])
		if w.failure != nil {
			return 0, w.failure
		}
		w.rest = append(w.rest[:0], w.rest[whole:]...)
	}
	return len(p), nil
}

// wholeCharacters returns the length of a text without an unfinished character at its end.
func wholeCharacters(text []byte) int {
	for at := max(0, len(text)-utf8.UTFMax+1); at < len(text); at++ {
		if !utf8.FullRune(text[at:]) {
			return at
		}
	}
	return len(text)
}
