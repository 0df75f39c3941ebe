package fastjson

import (
	"bytes"
	"fmt"
	"regexp"

	jsoniter "github.com/json-iterator/go"
)

// api is compatible with encoding/json: sorted map keys, HTML left alone.
var api = func() jsoniter.API {
	api := jsoniter.Config{SortMapKeys: true, ValidateJsonRawMessage: true}.Froze()
	api.RegisterExtension(new(coercion))
	return api
}()

// Marshal writes strict JSON with sorted map keys.
func Marshal(v any) ([]byte, error) { return api.Marshal(v) }

// Unmarshal reads strict JSON or the dialect. A key that is an object becomes a string key
// with the object's text.
func Unmarshal(data []byte, v any) error {
	strict, err := Strict(data)
	if err != nil {
		return err
	}
	return api.Unmarshal(strict, v)
}

// Strict rewrites the dialect as strict JSON; strict JSON is passed on unchanged.
func Strict(data []byte) ([]byte, error) {
	data = bytes.TrimPrefix(data, []byte("\uFEFF"))
	r := rewriter{in: data, out: make([]byte, 0, len(data)+16)}
	if err := r.value(0); err != nil {
		return nil, err
	}
	r.blank()
	// C clients may include the terminating NUL.
	if len(bytes.TrimLeft(r.in[r.at:], "\x00")) > 0 {
		return nil, r.fail("the end of the input")
	}
	return r.out, nil
}

// maxDepth bounds the nesting: a hostile body must not exhaust the stack.
const maxDepth = 200

type rewriter struct {
	in  []byte
	at  int
	out []byte
	// inKey refuses an object key inside an object key: every level would double the
	// backslashes of the text, and no class of RocketMQ has one.
	inKey bool
}

func (r *rewriter) fail(want string) error {
	return fmt.Errorf("fastjson: byte %d: want %s", r.at, want)
}

func (r *rewriter) blank() {
	for r.at < len(r.in) {
		switch r.in[r.at] {
		case ' ', '\t', '\n', '\r':
			r.at++
		case '/':
			if !r.comment() {
				return
			}
		default:
			return
		}
	}
}

// comment skips a comment and reports whether there was a complete one.
func (r *rewriter) comment() (ok bool) {
	rest := r.in[r.at:]
	switch {
	case bytes.HasPrefix(rest, []byte("//")):
		_, rest, _ = bytes.Cut(rest, []byte("\n"))
		ok = true
	case bytes.HasPrefix(rest, []byte("/*")):
		_, rest, ok = bytes.Cut(rest[2:], []byte("*/"))
	}
	if ok {
		r.at = len(r.in) - len(rest)
	}
	return ok
}

func (r *rewriter) peek() byte {
	r.blank()
	if r.at < len(r.in) {
		return r.in[r.at]
	}
	return 0
}

func (r *rewriter) value(depth int) error {
	if depth > maxDepth {
		return r.fail("fewer levels")
	}
	switch c := r.peek(); c {
	case '{':
		return r.object(depth)
	case '[':
		return r.array(depth)
	case '"', '\'':
		return r.text()
	case 0:
		return r.fail("a value")
	default:
		word := r.word()
		if len(word) == 0 {
			return r.fail("a value")
		}
		if string(word) == "Set" && r.peek() == '[' {
			return r.array(depth)
		}
		r.out = appendLiteral(r.out, word)
		return nil
	}
}

// javaNumber matches a number with an optional plus sign, leading zeros and type suffix.
var javaNumber = regexp.MustCompile(`^(?:\+|(-))?0*(\d[\d.eE+-]*)[LSBFD]?$`)

func appendLiteral(dst, word []byte) []byte {
	if last := word[len(word)-1]; len(word) > 1 && (word[0] < '1' || (last >= 'A' && last <= 'Z')) {
		word = javaNumber.ReplaceAll(word, []byte("$1$2"))
	}
	return append(dst, word...)
}

// elements copies a bracketed list. The comma after an element is optional.
func (r *rewriter) elements(end byte, element func() error) error {
	r.out = append(r.out, r.in[r.at])
	r.at++
	for first := true; r.peek() != end; first = false {
		if !first {
			r.out = append(r.out, ',')
		}
		if err := element(); err != nil {
			return err
		}
		if r.peek() == ',' {
			r.at++
		}
	}
	r.at++
	r.out = append(r.out, end)
	return nil
}

func (r *rewriter) object(depth int) error {
	return r.elements('}', func() error {
		if err := r.key(depth); err != nil {
			return err
		}
		if r.peek() != ':' {
			return r.fail("a colon")
		}
		r.at++
		r.out = append(r.out, ':')
		return r.value(depth + 1)
	})
}

func (r *rewriter) key(depth int) error {
	switch r.peek() {
	case '"', '\'':
		return r.text()
	case '{':
		if r.inKey {
			return r.fail("a key that is not an object")
		}
		inner := rewriter{in: r.in, at: r.at, inKey: true}
		if err := inner.value(depth + 1); err != nil {
			return err
		}
		r.at = inner.at
		r.out = appendQuoted(r.out, inner.out)
		return nil
	default:
		word := r.word()
		if len(word) == 0 {
			return r.fail("a key")
		}
		r.out = appendQuoted(r.out, word)
		return nil
	}
}

func (r *rewriter) array(depth int) error {
	return r.elements(']', func() error { return r.value(depth + 1) })
}

// text copies a string; one in single quotes gets double ones.
func (r *rewriter) text() error {
	quote := r.in[r.at]
	r.out = append(r.out, '"')
	for r.at++; r.at < len(r.in); r.at++ {
		switch c := r.in[r.at]; {
		case c == quote:
			r.at++
			r.out = append(r.out, '"')
			return nil
		case c == '"':
			r.out = append(r.out, '\\', '"')
		case c == '\\':
			r.at++
			if r.at == len(r.in) {
				return r.fail("an escape")
			}
			r.escape(r.in[r.at])
		default:
			r.out = appendPlain(r.out, c)
		}
	}
	return r.fail("the end of a string")
}

// escape copies an escape; it translates those that strict JSON lacks.
func (r *rewriter) escape(c byte) {
	switch c {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't', 'u':
		r.out = append(r.out, '\\', c)
	case 'x':
		r.out = append(r.out, `\u00`...)
	case 'v':
		r.out = appendPlain(r.out, '\v')
	case '0', '1', '2', '3', '4', '5', '6', '7':
		r.out = appendPlain(r.out, c-'0')
	default:
		r.out = appendPlain(r.out, c)
	}
}

// appendPlain writes a byte of a string that needs no escape in the dialect.
func appendPlain(dst []byte, c byte) []byte {
	if c < 0x20 {
		const digits = "0123456789abcdef"
		return append(dst, '\\', 'u', '0', '0', digits[c>>4], digits[c&0xF])
	}
	return append(dst, c)
}

func (r *rewriter) word() []byte {
	start := r.at
	for r.at < len(r.in) {
		c := r.in[r.at]
		if (c >= '0' && c <= '9') || (c|0x20 >= 'a' && c|0x20 <= 'z') || c == '-' || c == '+' || c == '.' || c == '_' || c == '$' {
			r.at++
			continue
		}
		break
	}
	return r.in[start:r.at]
}

func appendQuoted(dst, content []byte) []byte {
	dst = append(dst, '"')
	for _, c := range content {
		if c == '"' || c == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}
