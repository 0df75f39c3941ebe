package messageline

import (
	"fmt"
	"strings"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/spread"
	"github.com/wheelmq/wheelmq/internal/ttl"
	"github.com/wheelmq/wheelmq/message"
)

// ownPrefix begins the names of the properties that WheelMQ adds to RocketMQ's.
const ownPrefix = "WMQ"

// effective are the properties of that kind that a sender may set.
var effective = []string{
	message.PropertyTimerKey, message.PropertyTimerCancel, message.PropertyRepeat, message.PropertyRepeatUntil,
	message.PropertyRepeatTimes, message.PropertyRepeatMissed, message.PropertyDedupKey, message.PropertyLane,
	spread.Property, ttl.Property,
}

var underscores = strings.NewReplacer("-", "_", ".", "_")

// CheckTyped names a slip in a typed tag or property that a broker stores without the effect that was meant.
func CheckTyped(tag string, properties map[string]string) error {
	if tag != strings.TrimSpace(tag) {
		return fmt.Errorf("the tag %.100q begins or ends with a blank, so no subscription by tag matches it", tag)
	}
	for name := range properties {
		if want := meant(name); want != name {
			return fmt.Errorf("the property %.100q has no effect: the broker reads only %.100q", name, want)
		}
	}
	return nil
}

// meant returns the property that a name misspells, or else the name.
func meant(name string) string {
	if len(name) <= len(ownPrefix) || !strings.EqualFold(name[:len(ownPrefix)], ownPrefix) {
		return name
	}
	upper := strings.ToUpper(name)
	plain := underscores.Replace(upper)
	// Two edits turn a single word into another, as WMQ_TTL into WMQ_URL.
	if near := config.Nearest(plain, effective); near != "" && (strings.Count(near, "_") > 1 || withinOneSlip(plain, near)) {
		return near
	}
	if name[len(ownPrefix)] == '_' {
		return upper
	}
	return name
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
