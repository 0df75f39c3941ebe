// Package plaintext keeps text from clients inert in terminals, shells and metric labels.
package plaintext

import (
	"encoding/binary"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/wheelmq/wheelmq/internal/base/word"
)

// Line replaces control characters, invisible characters and invalid UTF-8 with Go's escapes.
func Line(text string) string {
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		char := text[:size]
		if (r == utf8.RuneError && size == 1) || !unicode.IsGraphic(r) {
			char = strings.Trim(strconv.Quote(char), `"`)
		}
		b.WriteString(char)
		text = text[size:]
	}
	return b.String()
}

// Label returns a valid metric label. Different names give different labels, because a duplicate fails the scrape.
func Label(name string) string { return Line(strings.ReplaceAll(name, `\`, `\\`)) }

var bareWord = regexp.MustCompile(`^[\w%@+:,./-]+$`)

// ShellWord quotes text as one argument of a POSIX shell command.
func ShellWord(text string) string {
	if bareWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// JSON returns a writer that escapes the invisible characters that encoding/json leaves alone. Each write must
// hold whole characters.
func JSON(w io.Writer) io.Writer { return jsonWriter{w} }

type jsonWriter struct{ w io.Writer }

func (j jsonWriter) Write(encoded []byte) (int, error) {
	if belowDelete(encoded) {
		return j.w.Write(encoded)
	}
	out := make([]byte, 0, len(encoded))
	for _, r := range string(encoded) {
		if r < unicode.MaxASCII || unicode.IsGraphic(r) {
			out = utf8.AppendRune(out, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
	if _, err := j.w.Write(out); err != nil {
		return 0, err
	}
	return len(encoded), nil
}

// belowDelete reports whether all bytes are ASCII, and none is DEL.
func belowDelete(text []byte) bool {
	for ; len(text) >= 8; text = text[8:] {
		if w := binary.LittleEndian.Uint64(text); (w|(w+word.EachByte))&word.HighBits != 0 {
			return false
		}
	}
	return !slices.ContainsFunc(text, func(b byte) bool { return b >= unicode.MaxASCII })
}
