// Package notice reports client settings and message properties that do not have their intended effect. Each notice is
// logged once, and ends a day after its last occurrence. A caller must therefore post it again while its cause lasts.
package notice

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/clock"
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
	SeriesPutOff
	SeriesShareID
	count
)

// kinds holds the texts, with verbs for the first example.
var kinds = [count]struct{ name, text string }{
	Namespace: {"Namespace", "a client uses the namespace %.64q, which does not isolate it: as in RocketMQ, all namespaces share " +
		"topics and groups; put the namespace into their names, as in NAMESPACE%%TOPIC"},
	StartDeliverTime: {"StartDeliverTime", "a message to %.127q has the property __STARTDELIVERTIME and was not delayed: " +
		"set startDeliverTimeEnable=true"},
	MisspeltProperty: {"MisspeltProperty", "a message to %.127q has the property %q, which has no effect: the broker reads only %q"},
	EmptyDedupKey:    {"EmptyDedupKey", "a message to %.127q has an empty WMQ_DEDUP_KEY, so it is not deduplicated"},
	EmptyTimerKey:    {"EmptyTimerKey", "a message to %.127q has an empty WMQ_TIMER_KEY, so it replaces nothing and cannot be replaced"},
	SeriesPutOff: {"SeriesPutOff", "the recurring message %q of topic %.127q never runs: it is sent again before %q is due, " +
		"and each send restarts the interval; send it with WMQ_TIMER_KEEP=true"},
	SeriesShareID: {"SeriesShareID", "different recurring messages of topic %.127q were sent with the same message ID %q, " +
		"so each has replaced the one before; give each its own WMQ_TIMER_KEY"},
}

// A Board holds the notices of one server. It is safe for concurrent use. A nil Board drops them.
type Board struct {
	Log   logrus.FieldLogger
	Clock clock.Clock // without it, notices do not end
	texts [count]atomic.Pointer[noticed]

	mu    sync.Mutex
	cases [count][]noticed // the oldest first
}

// noticed is one case of a kind.
type noticed struct {
	subject, text string
	lastMs        int64
	gapMs         int64 // how long the cause may go without an occurrence, if that is known
}

const (
	// keptMs lets the notice about a daily job last until its next run.
	keptMs  = 24*3600_000 + slackMs
	slackMs = 3600_000
	// renewMs is how often Post notes that a mistake goes on.
	renewMs = 60_000
)

func (b *Board) nowMs() int64 {
	if b.Clock == nil {
		return 0
	}
	return b.Clock.NowMillis()
}

func (b *Board) hasEnded(n noticed) bool { return b.nowMs()-n.lastMs >= max(keptMs, n.gapMs+slackMs) }

// maxCases is the number of subjects that a Board keeps of each kind.
const maxCases = 20

// Wants reports whether Post would have an effect. It is cheap enough for every request.
func (b *Board) Wants(kind Kind) bool {
	if b == nil {
		return false
	}
	n := b.texts[kind].Load()
	return n == nil || b.nowMs()-n.lastMs >= renewMs
}

// Post logs and keeps the first notice of a kind. A later one only renews it.
func (b *Board) Post(kind Kind, example ...any) {
	if !b.Wants(kind) {
		return
	}
	old := b.texts[kind].Load()
	if old != nil && !b.hasEnded(*old) {
		b.texts[kind].CompareAndSwap(old, &noticed{text: old.text, lastMs: b.nowMs()})
		return
	}
	text := fmt.Sprintf(kinds[kind].text, example...)
	if b.texts[kind].CompareAndSwap(old, &noticed{text: text, lastMs: b.nowMs()}) {
		b.Log.Warn(text)
	}
}

// Withdraw removes a notice whose cause has gone.
func (b *Board) Withdraw(kind Kind) {
	if b != nil {
		b.texts[kind].Store(nil)
	}
}

// PostAbout logs and keeps a notice beside the latest ones about other subjects, so that one program's slip does not hide another's.
func (b *Board) PostAbout(kind Kind, subject string, example ...any) {
	b.PostRecurring(kind, subject, 0, example...)
}

// PostRecurring is PostAbout for a cause whose occurrences are up to gapMs apart, which may be more than a day.
func (b *Board) PostRecurring(kind Kind, subject string, gapMs int64, example ...any) {
	if b == nil {
		return
	}
	text := fmt.Sprintf(kinds[kind].text, example...)
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.ContainsFunc(b.cases[kind], func(n noticed) bool { return n.subject == subject && !b.hasEnded(n) }) {
		b.Log.Warn(text)
	}
	cases := slices.DeleteFunc(b.cases[kind], func(n noticed) bool { return n.subject == subject })
	cases = append(cases, noticed{subject, text, b.nowMs(), gapMs})
	b.cases[kind] = cases[max(0, len(cases)-maxCases):]
}

// WithdrawAbout removes the notice about a subject.
func (b *Board) WithdrawAbout(kind Kind, subject string) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cases[kind] = slices.DeleteFunc(b.cases[kind], func(n noticed) bool { return n.subject == subject })
}

// AddTo adds the notices to a table.
func (b *Board) AddTo(table map[string]string) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for kind := range count {
		key := KeyPrefix + kinds[kind].name
		if n := b.texts[kind].Load(); n != nil && !b.hasEnded(*n) {
			table[key] = n.text
		}
		b.cases[kind] = slices.DeleteFunc(b.cases[kind], b.hasEnded)
		for i, n := range slices.Backward(b.cases[kind]) {
			table[key] = n.text
			key = fmt.Sprint(KeyPrefix, kinds[kind].name, i)
		}
	}
}
