// Package lightname holds the names of light queues and lite topics.
//
// A light queue is one more index over the records of an ordinary topic; its name begins with [Prefix]. A lite topic L
// of the parent topic P is the light queue %LMQ%$P$L.
package lightname

import (
	"bytes"
	"strings"

	"github.com/wheelmq/wheelmq/message"
)

const (
	// Prefix begins the name of every light queue, and of every group that exists without being created.
	Prefix = "%LMQ%"
	// LitePrefix begins the light queue of every lite topic.
	LitePrefix = Prefix + liteSeparator
	// MaxLiteLength is the longest name of a lite topic, in bytes.
	MaxLiteLength = 64
	// MaxLength is the longest name of a light queue, in bytes. RocketMQ makes a directory of it.
	MaxLength = 255
	// MaxGroupLength is the longest name of a group that begins with Prefix. The MQTT gateway names one after each device.
	MaxGroupLength = 1024
	// MaxPerRecord is the most light queues that one message may name.
	MaxPerRecord = 256

	liteSeparator = "$"
)

// Properties of a record that enters light queues.
const (
	PropertyNames   = message.PropertyInnerMultiDispatch // the queues, joined by commas
	PropertyOffsets = message.PropertyInnerMultiOffset   // its offset in each, in the same order
	PropertyLite    = "__LITE_TOPIC"                     // the lite topic that the sender named
)

// Text is a name in either form, so that a handler need not copy a header field.
type Text interface{ ~string | ~[]byte }

// Is reports whether a topic is a light queue, or a group is one that needs no creation.
func Is[T Text](name T) bool { return len(name) >= len(Prefix) && string(name[:len(Prefix)]) == Prefix }

// IsLite reports whether a light queue's name is reserved for lite topics. LitePrefix alone does not say so: the MQTT
// gateway keeps a shared subscription in %LMQ%$share%….
func IsLite[T Text](name T) bool {
	if len(name) < len(LitePrefix) || string(name[:len(LitePrefix)]) != LitePrefix {
		return false
	}
	for i := len(LitePrefix); i < len(name); i++ {
		if name[i] == liteSeparator[0] {
			return true
		}
	}
	return false
}

// Parent returns the parent in the queue of a lite topic, as a part of name. ok is false for any other name.
func Parent(name []byte) (parent []byte, ok bool) {
	if !IsLite(name) {
		return nil, false
	}
	parent, _, _ = bytes.Cut(name[len(LitePrefix):], []byte(liteSeparator))
	return parent, true
}

// Shared returns the name under which a topic or group is counted. Light queues and their groups are too many for
// counters of their own: a lite topic counts for its parent, and all others as %LMQ%.
func Shared(name []byte) []byte {
	if !Is(name) {
		return name
	}
	if parent, lite := Parent(name); lite {
		return parent
	}
	return name[:len(Prefix)]
}

// PrefixOf returns what the queues of all lite topics of a parent begin with.
func PrefixOf(parent string) string { return LitePrefix + parent + liteSeparator }

// OfLite returns the light queue of a lite topic.
func OfLite(parent, lite string) string { return LitePrefix + parent + liteSeparator + lite }

// AppendLite appends the light queue of a lite topic to dst.
func AppendLite[P, L Text](dst []byte, parent P, lite L) []byte {
	dst = append(dst, LitePrefix...)
	dst = append(dst, parent...)
	dst = append(dst, liteSeparator...)
	return append(dst, lite...)
}

// SplitLite is the reverse of OfLite.
func SplitLite(name string) (parent, lite string, ok bool) {
	rest, ok := strings.CutPrefix(name, LitePrefix)
	if !ok {
		return "", "", false
	}
	return strings.Cut(rest, liteSeparator)
}

// ValidLite reports whether a lite topic has 1 to MaxLiteLength letters, digits, hyphens and underscores.
func ValidLite[T Text](lite T) bool {
	for i := range len(lite) {
		switch c := lite[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '-', c == '_':
		default:
			return false
		}
	}
	return len(lite) > 0 && len(lite) <= MaxLiteLength
}
