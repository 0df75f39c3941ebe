// Package plaintext sanitizes client-supplied text for terminals, shells and metric labels.
package plaintext

import (
	"encoding/binary"
	"fmt"
	"io"
	"regexp"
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

// ShellWord quotes text as one argument of a POSIX shell command. Characters that Line would replace are escaped within $'...',
// so that the command is safe to print and still works when it is copied.
func ShellWord(text string) string {
	if bareWord.MatchString(text) {
		return text
	}
	if Line(text) != text {
		return dollarQuote(text)
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// dollarQuote also writes quotes in octal, so that a shell without $'...' still reads a single, inert word.
func dollarQuote(text string) string {
	quoted := []byte("$'")
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' || c == '\'' || c == '\\' {
			quoted = fmt.Appendf(quoted, `\%03o`, c)
		} else {
			quoted = append(quoted, c)
		}
	}
	return string(quoted) + "'"
}

// JSON returns a writer that escapes the invisible characters that encoding/json leaves alone. Each write must
// hold whole characters.
func JSON(w io.Writer) io.Writer { return jsonWriter{w} }

type jsonWriter struct{ w io.Writer }

func (j jsonWriter) Write(encoded []byte) (int, error) {
	var out []byte
	copied := 0
	for at := belowDelete(encoded); at < len(encoded); at += belowDelete(encoded[at:]) {
		r, size := utf8.DecodeRune(encoded[at:])
		if size == 1 || !unicode.IsGraphic(r) { // one byte is DEL, or not UTF-8
			out = append(out, encoded[copied:at]...)
			for _, unit := range utf16.AppendRune(nil, r) {
				out = fmt.Appendf(out, `\u%04x`, unit)
			}
			copied = at + size
		}
		at += size
	}
	if copied == 0 {
		return j.w.Write(encoded)
	}
	if _, err := j.w.Write(append(out, encoded[copied:]...)); err != nil {
		return 0, err
	}
	return len(encoded), nil
}

// belowDelete returns how many bytes at the start are ASCII other than DEL.
func belowDelete(text []byte) (n int) {
	for ; len(text)-n >= 8; n += 8 {
		if w := binary.LittleEndian.Uint64(text[n:]); (w|(w+word.EachByte))&word.HighBits != 0 {
			break
		}
	}
	for n < len(text) && text[n] < unicode.MaxASCII {
		n++
	}
	return n
}
