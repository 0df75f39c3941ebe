// Package misspelt recognizes near misses of the properties that WheelMQ adds to RocketMQ's.
package misspelt

import (
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/spread"
	"github.com/wheelmq/wheelmq/internal/ttl"
	"github.com/wheelmq/wheelmq/message"
)

// effective are the properties of that kind that a sender may set.
var effective = []string{
	message.PropertyTimerKey, message.PropertyTimerCancel, message.PropertyRepeat, message.PropertyRepeatUntil,
	message.PropertyRepeatTimes, message.PropertyRepeatMissed, message.PropertyDedupKey, message.PropertyLane,
	spread.Property, ttl.Property,
}

var underscores = strings.NewReplacer("-", "_", ".", "_")

// Meant returns the property that a name misspells, or "".
func Meant(name string) string {
	if !message.ResemblesOwnProperty(name) {
		return ""
	}
	plain := underscores.Replace(strings.ToUpper(name))
	near := config.Nearest(plain, effective)
	if near == name {
		return ""
	}
	// Two edits turn a single word into another, as WMQ_TTL into WMQ_URL.
	if strings.Count(near, "_") > 1 || withinOneSlip(plain, near) {
		return near
	}
	return ""
}

// withinOneSlip reports whether two texts differ at most in one letter, or in the order of two neighbours.
func withinOneSlip(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return max(len(a), len(b)) <= 1 || (len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0])
}

// These bound the memory of a Finder. It ignores longer names, and further ones.
const (
	maxNames     = 1024
	maxNameBytes = 64
)

// Finder searches the properties of sends. It allocates only for a name that it has not seen. The zero value is ready,
// and is safe for concurrent use.
type Finder struct {
	mu    sync.Mutex
	meant map[string]string // the results of Meant
}

// Find returns a misspelt name in props and the property that was meant, or nil.
func (f *Finder) Find(props []byte) (name []byte, meant string) {
	message.PropertyEach(props, func(each, _ []byte) {
		if name != nil || len(each) > maxNameBytes || !message.ResemblesOwnProperty(each) {
			return
		}
		if meant = f.lookUp(each); meant != "" {
			name = each
		}
	})
	return name, meant
}

func (f *Finder) lookUp(name []byte) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	meant, seen := f.meant[string(name)]
	if seen || len(f.meant) == maxNames {
		return meant
	}
	if f.meant == nil {
		f.meant = make(map[string]string)
	}
	meant = Meant(string(name))
	f.meant[string(name)] = meant
	return meant
}
