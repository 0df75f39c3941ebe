// Package notice reports, once each, the things that clients ask for and that have no effect.
package notice

import (
	"fmt"
	"sync/atomic"

	"github.com/sirupsen/logrus"
)

// KeyPrefix begins the keys under which GET_BROKER_RUNTIME_INFO lists the notices, for doctor.
const KeyPrefix = "wheelmqNotice"

// A Kind is one such thing.
type Kind int

// The kinds.
const (
	Namespace Kind = iota
	StartDeliverTime
	MisspeltProperty
	EmptyDedupKey
	EmptyTimerKey
	count
)

// kinds holds the texts, with verbs for the first example.
var kinds = [count]struct{ name, text string }{
	Namespace: {"Namespace", "a client uses the namespace %.64q, which does not isolate it: as in RocketMQ, all namespaces share " +
		"topics and groups; put the namespace into their names, as in NAMESPACE%%TOPIC"},
	StartDeliverTime: {"StartDeliverTime", "a message to %.127q has the property __STARTDELIVERTIME and was not delayed: " +
		"set startDeliverTimeEnable=true"},
	MisspeltProperty: {"MisspeltProperty", "a message to %.127q has the property %q, which has no effect: the broker reads only %q"},
	EmptyDedupKey:    {"EmptyDedupKey", "a message to %.127q has an empty WMQ_DEDUP_KEY, which drops no duplicates"},
	EmptyTimerKey:    {"EmptyTimerKey", "a message to %.127q has an empty WMQ_TIMER_KEY, so it replaces nothing and cannot be replaced"},
}

// A Board holds the notices of one server. It is safe for concurrent use. A nil Board drops them.
type Board struct {
	Log   logrus.FieldLogger
	texts [count]atomic.Pointer[string]
}

// Wants reports whether Post would have an effect. It is cheap enough for every request.
func (b *Board) Wants(kind Kind) bool { return b != nil && b.texts[kind].Load() == nil }

// Post logs and keeps the first notice of a kind.
func (b *Board) Post(kind Kind, example ...any) {
	if !b.Wants(kind) {
		return
	}
	text := fmt.Sprintf(kinds[kind].text, example...)
	if b.texts[kind].CompareAndSwap(nil, &text) {
		b.Log.Warn(text)
	}
}

// Withdraw removes a notice whose cause has gone.
func (b *Board) Withdraw(kind Kind) {
	if b != nil {
		b.texts[kind].Store(nil)
	}
}

// AddTo adds the notices to a table.
func (b *Board) AddTo(table map[string]string) {
	if b == nil {
		return
	}
	for kind := range count {
		if text := b.texts[kind].Load(); text != nil {
			table[KeyPrefix+kinds[kind].name] = *text
		}
	}
}
