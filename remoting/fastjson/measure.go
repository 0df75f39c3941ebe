package fastjson

import "bytes"

// What a decoded value takes at most, with the slack of a growing slice or map, bytes.
const (
	entryBytes  = 192
	memberBytes = 16
	// A control character in a string becomes a six-byte escape, in a buffer that grows.
	controlBytes = 16
)

// Size is what a text holds.
type Size struct {
	// Entries counts the elements of arrays, and the members of objects whose value is an object, an array or null.
	Entries int
	// Bytes estimates the memory that Unmarshal needs.
	Bytes int
}

// Measure reads strict JSON or the dialect without allocating. It stops where Unmarshal would fail at the latest, so
// it finds next to nothing in other data.
func Measure(data []byte) (size Size) {
	r := rewriter{in: bytes.TrimPrefix(data, []byte("\uFEFF"))}
	var open [maxDepth + 2]byte
	for depth := 0; depth <= maxDepth+1; {
		c, start := r.peek(), r.at
		counts := depth > 0 && open[depth-1] == '['
		switch c {
		case '{', '[':
			open[depth], counts = c, true
			depth++
			r.at++
		case '}', ']':
			counts = false
			depth--
			r.at++
		case ',':
			r.at++
			continue
		case ':':
			size.Bytes += memberBytes
			r.at++
			continue
		case '"', '\'':
			size.Bytes += controlBytes * r.skipText()
		default:
			word := r.word()
			if len(word) == 0 {
				return size
			}
			if string(word) == "Set" && r.peek() == '[' {
				continue
			}
			counts = counts || string(word) == "null"
		}
		// The text is copied twice: as strict JSON, and into the value.
		size.Bytes += 2 * (r.at - start)
		if counts {
			size.Entries++
			size.Bytes += entryBytes
		}
		if depth <= 0 {
			break
		}
	}
	return size
}

// skipText passes a string and returns the number of its control characters.
func (r *rewriter) skipText() (controls int) {
	quote := r.in[r.at]
	for r.at++; r.at < len(r.in); r.at++ {
		switch c := r.in[r.at]; {
		case c == quote:
			r.at++
			return controls
		case c == '\\':
			r.at++
		case c < 0x20:
			controls++
		}
	}
	r.at = len(r.in)
	return controls
}
