package remoting

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/wheelmq/wheelmq/internal/base/decimal"
)

// The functions of this file read the compact JSON of the official clients, a word at a time. Each stops before the
// first member in another form and leaves it to the scanner, so they report no errors. Without them a send
// takes 31 % more instructions (BenchmarkSend in broker/processor, counted by callgrind).

// compactMembers reads the members that every header has, and the comma after each. It reports whether the last of
// them has ended the object.
func (s *scanner) compactMembers(cmd *Command) (closed bool) {
	for rest := s.b[s.at:]; len(rest) > 1; {
		n := 0
		switch rest[1] {
		case 'c':
			n = compactNumber(rest, after(rest, `"code":`), &cmd.Code)
		case 'f':
			n = compactNumber(rest, after(rest, `"flag":`), &cmd.Flag)
		case 'o':
			n = compactNumber(rest, after(rest, `"opaque":`), &cmd.Opaque)
		case 'v':
			n = compactNumber(rest, after(rest, `"version":`), &cmd.Version)
		case 'l':
			if n = after(rest, `"language":"JAVA"`); n > 0 {
				cmd.Language = LanguageJava
			}
		case 's':
			n = after(rest, `"serializeTypeCurrentRPC":"JSON"`)
		}
		if n == 0 || !endsMember(rest, n) {
			return false
		}
		closed, rest = rest[n] == '}', rest[n+1:]
		s.at += n + 1
		if closed {
			return true
		}
	}
	return false
}

// after returns the length of prefix if b starts with it, or 0. It is inlined, so prefix is compared as a constant.
func after(b []byte, prefix string) int {
	if len(b) >= len(prefix) && string(b[:len(prefix)]) == prefix {
		return len(prefix)
	}
	return 0
}

func endsMember(b []byte, at int) bool { return at < len(b) && (b[at] == ',' || b[at] == '}') }

// compactNumber reads the number at b[from] and returns its end, or 0. from is 0 if the key differs.
func compactNumber(b []byte, from int, value *int32) int {
	if from == 0 {
		return 0
	}
	n, length := decimal.Leading(b[from:])
	if length == 0 || b[from] == '+' || n != int64(int32(n)) { // JSON has no plus sign
		return 0
	}
	*value = int32(n)
	return from + length
}

// compactFields is compactMembers for the "key":"value" pairs of extFields.
func (s *scanner) compactFields(ext *Fields) (closed bool) {
	for b := s.b[:len(s.b):len(s.b)]; !closed && s.at >= 0 && s.at < len(b)-7; {
		// Most keys of a send are one letter, and many of its values one digit.
		const (
			oneLetter, oneLetterMask = 0x22_3A_22_60_22, 0xFF_FF_FF_E0_FF // "a":"
			oneDigit, oneDigitMask   = 0x22_30<<40 | oneLetter, 0xFF_F0<<40 | oneLetterMask
		)
		w, key := binary.LittleEndian.Uint64(b[s.at:]), s.at+1
		keyEnd, end := key+1, key+5
		if w&oneDigitMask != oneDigit {
			if w&oneLetterMask != oneLetter {
				if keyEnd = untilSpecial(b, key); byte(w) != '"' || after(b[keyEnd:], `":"`) == 0 {
					return false
				}
			}
			end = untilSpecial(b, keyEnd+3)
		}
		value := b[keyEnd+3 : end : end]
		if end < len(b) && b[end] == '\\' {
			if value, end = s.compactProperties(keyEnd + 3); end == 0 {
				return false
			}
		}
		if !endsMember(b, end+1) {
			return false
		}
		closed, s.at = b[end+1] == '}', end+2
		ext.take(b[key:keyEnd:keyEnd], value)
	}
	return closed
}

// textFrom reads the string whose opening quote lies before from. It returns the index after the closing quote, or 0.
func (s *scanner) textFrom(from int) (text []byte, next int) {
	end := untilSpecial(s.b, from)
	if end < len(s.b) && s.b[end] == '"' {
		return s.b[from:end:end], end + 1
	}
	if text, end = s.compactProperties(from); end > 0 {
		return text, end + 1
	}
	s.at = from - 1
	text, err := s.text()
	if err != nil {
		return nil, 0
	}
	return text, s.at
}

// compactProperties unescapes a text whose only escapes are \u0000 to \u0007, as the separators of properties are. It
// returns the index of the closing quote, or 0.
func (s *scanner) compactProperties(from int) (text []byte, end int) {
	b, used := s.b[from:], len(*s.scratch)
	*s.scratch = slices.Grow(*s.scratch, len(b))
	out := (*s.scratch)[used : used+len(b)]
	n, end := unescapeSeparators(out, b)
	if end == 0 {
		return nil, 0
	}
	*s.scratch = (*s.scratch)[:used+n]
	return out[:n:n], from + end
}

// unescapeSeparators does the work of compactProperties. out is as long as b.
func unescapeSeparators(out, b []byte) (n, end int) {
	const escape, escapeMask = 0x30_30_30_30_75_5C, 0xF8_FF_FF_FF_FF_FF // \u0000 to \u0007
	for at := 0; at >= 0 && at < len(b)-7; {
		w := binary.LittleEndian.Uint64(b[at:])
		binary.LittleEndian.PutUint64(out[n:n+8], w)
		found := special(w)
		if found == 0 {
			at, n = at+8, n+8
			continue
		}
		plain := bits.TrailingZeros64(found) >> 3
		at, n = at+plain, n+plain
		if at < 0 || at >= len(b)-7 {
			break
		}
		if w = binary.LittleEndian.Uint64(b[at:]); w&escapeMask != escape {
			if byte(w) == '"' {
				return n, at
			}
			break
		}
		out[n] = byte(w>>40) & 7
		at, n = at+6, n+1
	}
	return 0, 0
}
