// Package misspelt recognizes misspellings of the properties that WheelMQ adds to RocketMQ's.
package misspelt

import (
	"cmp"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/model/property"
	"github.com/wheelmq/wheelmq/internal/model/ttl"
	"github.com/wheelmq/wheelmq/message"
)

// effective are the properties of that kind that a sender may set.
var effective = func() (names []string) {
	for _, row := range property.Table {
		if row.IsExtension() {
			names = append(names, row.Name)
		}
	}
	return names
}()

// guesses are the names that people try for a property, although they are far from its spelling.
var guesses = map[string]string{
	"WMQ_CANCEL": message.PropertyTimerCancel, "WMQ_CRON": message.PropertyRepeat, "WMQ_DELAY": message.PropertyTimerDelayMs,
	"WMQ_EXPIRE": ttl.Property, "WMQ_EXPIRES": ttl.Property, "WMQ_EXPIRY": ttl.Property, "WMQ_LANE_NAME": message.PropertyLane,
}

var underscores = strings.NewReplacer("-", "_", ".", "_")

// Meant returns the property that a name misspells, or "".
func Meant(name string) string {
	if !message.ResemblesOwnProperty(name) {
		return ""
	}
	plain := underscores.Replace(strings.ToUpper(name))
	if meant := guesses[plain]; meant != "" {
		return meant
	}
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

// begunLike returns the property with whose stem an unknown name begins, or "". Such a name may well be an application's own.
func begunLike(name string) string {
	if property.Of([]byte(name)).Name != "" {
		return ""
	}
	for _, known := range effective {
		if strings.HasPrefix(name, strings.TrimSuffix(known, "_KEY")) {
			return known
		}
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

// repeatMs is how often a Finder returns a name that is still in use.
const repeatMs = 60_000

// Finder searches the properties of sends. It allocates only for a name that it has not seen. It is safe for concurrent use.
type Finder struct {
	NowMs func() int64

	mu   sync.Mutex
	seen map[string]*seenName
}

type seenName struct {
	meant  string // "" if the name is no slip
	nextMs int64  // when it is returned again
}

// Find returns a misspelt name in props that it has not returned in the last minute, and the property that was meant, or nil.
func (f *Finder) Find(props []byte) (name []byte, meant string) {
	message.PropertyEach(props, func(each, _ []byte) {
		if name != nil || len(each) > maxNameBytes || !message.ResemblesOwnProperty(each) {
			return
		}
		if meant = f.due(each); meant != "" {
			name = each
		}
	})
	return name, meant
}

// due returns the property that was meant, if name is a slip that is due to be returned.
func (f *Finder) due(name []byte) (meant string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.seen[string(name)]
	if s == nil {
		if len(f.seen) == maxNames {
			return ""
		}
		if f.seen == nil {
			f.seen = make(map[string]*seenName)
		}
		s = &seenName{meant: cmp.Or(Meant(string(name)), begunLike(string(name)))}
		f.seen[string(name)] = s
	}
	if s.meant == "" || f.NowMs() < s.nextMs {
		return ""
	}
	s.nextMs = f.NowMs() + repeatMs
	return s.meant
}
