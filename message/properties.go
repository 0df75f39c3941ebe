package message

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"github.com/wheelmq/wheelmq/internal/base/word"
)

// Separators of the properties encoding: name 0x01 value 0x02 …. The last 0x02 is optional.
const (
	nameEnd  = 0x01
	valueEnd = 0x02
)

// PropertyBounds locates the first entry of props: the name is props[:name] and the value props[name+1:end]. name is
// 0 for entries that RocketMQ skips: those without a name, value or separator.
func PropertyBounds(props []byte) (name, end int) {
	separated := false
	for end < len(props) {
		if len(props)-end >= 8 {
			found := belowThree(binary.LittleEndian.Uint64(props[end:]))
			if found == 0 {
				end += 8
				continue
			}
			end += bits.TrailingZeros64(found) / 8
		}
		if c := props[end]; c == valueEnd {
			break
		} else if c == nameEnd && !separated {
			separated, name = true, end
		}
		end++
	}
	if name == end-1 {
		name = 0
	}
	return name, end
}

// belowThree marks, by their highest bits, the bytes of w that are less than three; above the
// lowest mark others may be wrong.
func belowThree(w uint64) uint64 {
	return (w - 3*word.EachByte) &^ w & word.HighBits
}

// PropertyEnd returns the index of the first 0x02 from at on, or len(props). Entries are too short for bytes.IndexByte.
func PropertyEnd(props []byte, at int) int {
	for ; at >= 0 && at < len(props)-7; at += 8 { // in this form the loop needs no bounds checks
		w := binary.LittleEndian.Uint64(props[at:]) ^ valueEnd*word.EachByte
		if found := (w - word.EachByte) &^ w & word.HighBits; found != 0 {
			return at + bits.TrailingZeros64(found)>>3
		}
	}
	for at < len(props) && props[at] != valueEnd {
		at++
	}
	return at
}

// PropertyNamed reports whether an entry has the name and a value. It is inlined, so the name is compared as a constant.
func PropertyNamed(entry []byte, name string) bool {
	return len(entry) > len(name)+1 && entry[len(name)] == nameEnd && string(entry[:len(name)]) == name
}

// PropertyRest returns the entries after the one that ends at end.
func PropertyRest(props []byte, end int) []byte {
	return props[min(end+1, len(props)):]
}

func nextProperty(props []byte) (name, value, rest []byte, ok bool) {
	at, end := PropertyBounds(props)
	if at == 0 {
		return nil, nil, PropertyRest(props, end), false
	}
	return props[:at], props[at+1 : end], PropertyRest(props, end), true
}

// PropertyGet returns the value of a property; of duplicates the last wins. A value may
// hold 0x01, never 0x02, and is never empty. The key holds neither.
func PropertyGet(props []byte, key string) (value []byte, ok bool) {
	// Searching for the name is faster than walking the entries, because most lookups miss.
	for from := 0; key != ""; {
		at := indexString(props[from:], key)
		if at < 0 {
			break
		}
		at += from
		from = at + len(key)
		if from >= len(props) || props[from] != nameEnd || (at > 0 && props[at-1] != valueEnd) {
			continue
		}
		found := props[from+1:]
		if end := bytes.IndexByte(found, valueEnd); end >= 0 {
			found = found[:end]
		}
		if len(found) > 0 {
			value, ok = found, true
		}
	}
	return value, ok
}

// indexString returns the index of the first key in b, or -1.
func indexString(b []byte, key string) int {
	// The conversion does not outlive the call and is kept on the stack.
	return bytes.Index(b, []byte(key))
}

// PropertyValue is PropertyGet for a caller that treats a missing property as an empty one.
func PropertyValue(props []byte, key string) []byte {
	value, _ := PropertyGet(props, key)
	return value
}

// PropertyText returns a copy of PropertyValue.
func PropertyText(props []byte, key string) string { return string(PropertyValue(props, key)) }

// PropertyEach calls visit for every property in order.
func PropertyEach(props []byte, visit func(name, value []byte)) {
	for len(props) > 0 {
		name, value, rest, valid := nextProperty(props)
		if valid {
			visit(name, value)
		}
		props = rest
	}
}

// PropertyAppend appends a property to dst, closing an entry that dst left open.
func PropertyAppend[V string | []byte](dst []byte, key string, value V) []byte {
	if len(dst) > 0 && dst[len(dst)-1] != valueEnd {
		dst = append(dst, valueEnd)
	}
	dst = append(dst, key...)
	dst = append(dst, nameEnd)
	dst = append(dst, value...)
	return append(dst, valueEnd)
}

// PropertyCopyWithout appends to dst every property of props but those named by drop, in
// order, each closed by 0x02. Entries that no reader would see are left out.
func PropertyCopyWithout(dst, props []byte, drop func(name []byte) bool) []byte {
	kept := 0 // start of the next range to copy
	for at := 0; at < len(props); {
		name, end := PropertyBounds(props[at:])
		next := min(at+end+1, len(props))
		if name == 0 || drop(props[at:at+name]) {
			dst = append(dst, props[kept:at]...)
			kept = next
		}
		at = next
	}
	if kept == len(props) {
		return dst
	}
	dst = append(dst, props[kept:]...)
	if dst[len(dst)-1] != valueEnd {
		dst = append(dst, valueEnd)
	}
	return dst
}

// PropertyRemove appends props to dst without the named properties.
func PropertyRemove(dst, props []byte, names ...string) []byte {
	return PropertyCopyWithout(dst, props, func(name []byte) bool {
		// slices.ContainsFunc would allocate where this function is inlined.
		for _, other := range names {
			if other == string(name) {
				return true
			}
		}
		return false
	})
}

// PropertySet appends props to dst with a new value for one property, which comes last.
func PropertySet[V string | []byte](dst, props []byte, name string, value V) []byte {
	return PropertyAppend(PropertyRemove(dst, props, name), name, value)
}

// timerPrefix begins every name that HasTimer looks for.
var timerPrefix = []byte("TIMER_DEL")

// MayHaveTimer is a cheap filter: if it returns false, so does HasTimer.
func MayHaveTimer(props []byte) bool { return bytes.Contains(props, timerPrefix) }

// HasTimer reports whether properties ask for an any-time delay.
func HasTimer(props []byte) bool {
	if !MayHaveTimer(props) {
		return false
	}
	for len(props) > 0 {
		name, _, rest, valid := nextProperty(props)
		if valid {
			switch string(name) {
			case PropertyTimerDelaySec, PropertyTimerDelayMs, PropertyTimerDeliverMs:
				return true
			}
		}
		props = rest
	}
	return false
}
