package expiry

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/broker/internal/decide"
	"github.com/wheelmq/wheelmq/internal/plaintext"
	"github.com/wheelmq/wheelmq/internal/scrape"
	"github.com/wheelmq/wheelmq/internal/ttl"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// The ledger needs only what a group may read again, and forgets the oldest entries beyond these limits.
const (
	maxRuns     = 2048    // of one group in one queue
	maxAllRuns  = 1 << 20 // 16 MiB
	maxAccounts = 65_536
)

// place is a queue as one group reads it.
type place struct {
	group, stored string
	queueID       int32
}

// run is the queue offsets [from, to).
type run struct{ from, to int64 }

// account holds the offsets that have expired for a group in a queue.
type account struct {
	runs        []run // ascending, not adjacent
	forgotBelow int64 // runs before this offset were dropped
	// last and lastInLog are the queue offset and log offset of the highest record; see isOfEarlierQueue.
	last, lastInLog int64
}

// find returns the index of the first run that ends after an offset, and whether the run holds the offset.
func (a *account) find(offset int64) (i int, holds bool) {
	i = sort.Search(len(a.runs), func(i int) bool { return a.runs[i].to > offset })
	return i, i < len(a.runs) && a.runs[i].from <= offset
}

// isOfEarlierQueue reports whether the queue was recreated: a record has an old queue offset but a new log offset.
func (a *account) isOfEarlierQueue(offset, inLog int64) bool {
	return offset <= a.last && inLog > a.lastInLog
}

func (a *account) add(offset, inLog int64) {
	i, _ := a.find(offset)
	joinsEarlier := i > 0 && a.runs[i-1].to == offset
	joinsLater := i < len(a.runs) && a.runs[i].from == offset+1
	switch {
	case joinsEarlier && joinsLater:
		a.runs[i-1].to = a.runs[i].to
		a.runs = slices.Delete(a.runs, i, i+1)
	case joinsEarlier:
		a.runs[i-1].to++
	case joinsLater:
		a.runs[i].from--
	default:
		a.runs = slices.Insert(a.runs, i, run{offset, offset + 1})
	}
	if len(a.runs) > maxRuns {
		a.forgotBelow = max(a.forgotBelow, a.runs[maxRuns/2].from)
		a.runs = slices.Delete(a.runs, 0, maxRuns/2)
	}
	a.last, a.lastInLog = max(a.last, offset), max(a.lastInLog, inLog)
}

// tally counts the expired messages of one group, by original topic.
type tally map[string]*int64

// ledger remembers, in memory, what has expired for which group, because a client may read an offset again.
type ledger struct {
	now func() int64

	mu           sync.Mutex // guards all below
	newer, older map[place]*account
	newerRuns    int
	// The ledger is complete since the time knownFrom. The map newer alone is complete since newerFrom.
	knownFrom, newerFrom int64
	counts               map[string]tally // by group
}

// begin starts with nothing known.
func (l *ledger) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.newer, l.older = make(map[place]*account), nil
	l.knownFrom, l.newerFrom = l.now(), l.now()
	l.counts = make(map[string]tally)
}

// once runs the callback and counts the record, unless the ledger has the record. The lock serializes concurrent reads.
func (l *ledger) once(r *decide.Record, settle func() error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.account(place{r.Group, r.Stored, r.Queue})
	if a.isOfEarlierQueue(r.Offset, r.CommitLogOffset) {
		*a = account{last: -1}
	}
	if _, settled := a.find(r.Offset); settled {
		return nil
	}
	if err := settle(); err != nil {
		return err
	}
	before := len(a.runs)
	a.add(r.Offset, r.CommitLogOffset)
	l.newerRuns += len(a.runs) - before
	l.count(r.Group, ttl.Origin(r.Topic, r.Properties))
	return nil
}

// account returns the account of a place, and enters the account in l.newer. l.mu is held.
func (l *ledger) account(at place) *account {
	if len(l.newer) >= maxAccounts/2 || l.newerRuns >= maxAllRuns/2 {
		l.older, l.newer = l.newer, make(map[place]*account)
		l.knownFrom, l.newerFrom = l.newerFrom, l.now()
		l.newerRuns = 0
	}
	a := l.newer[at]
	if a != nil {
		return a
	}
	if a = l.older[at]; a == nil {
		a = &account{last: -1}
	}
	l.newer[place{strings.Clone(at.group), strings.Clone(at.stored), at.queueID}] = a
	l.newerRuns += len(a.runs)
	return a
}

func (l *ledger) count(group string, origin []byte) {
	byTopic := l.counts[group]
	if byTopic == nil {
		byTopic = make(tally)
		l.counts[strings.Clone(group)] = byTopic
	}
	n := byTopic[string(origin)]
	if n == nil {
		n = new(int64)
		byTopic[string(origin)] = n
	}
	*n++
}

// forget drops the counts and accounts that match. Accounts match by stored topic, and counts by original topic.
func (l *ledger) forget(matches func(group, topicName string) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, accounts := range []map[place]*account{l.newer, l.older} {
		maps.DeleteFunc(accounts, func(at place, _ *account) bool { return matches(at.group, at.stored) })
	}
	maps.DeleteFunc(l.counts, func(group string, byTopic tally) bool {
		maps.DeleteFunc(byTopic, func(name string, _ *int64) bool { return matches(group, name) })
		return len(byTopic) == 0
	})
}

func (l *ledger) table() *scrape.Table {
	return &scrape.Table{
		Labels: []string{"topic", "consumer_group"},
		Columns: []scrape.Column{{
			Kind: scrape.Counter, Name: "wheelmq_expired_messages_total", Help: "Messages that a group did not get because they had expired.",
		}},
		Read: func(rows *scrape.Rows) {
			l.mu.Lock()
			defer l.mu.Unlock()
			for group, byTopic := range l.counts {
				for name, n := range byTopic {
					rows.Add([]string{plaintext.Label(name), plaintext.Label(group)}, float64(*n))
				}
			}
		},
	}
}

// Describe returns what expiry means for a group and the message at a queue offset, or nil if the message does not
// expire. It may wait for the disk, and accepts a nil Service.
func (s *Service) Describe(group string, q *store.ConsumeQueue, offset int64) *remoting.Expiry {
	if !s.MayExpire(q.Topic()) {
		return nil
	}
	var v message.View
	e := remoting.Expiry{AtMs: s.endAt(q, offset, &v)}
	if e.AtMs == ttl.Never {
		return nil
	}
	e.Over = e.AtMs <= s.now()
	l, at := &s.ledger, place{group, q.Topic(), q.QueueID()}
	l.mu.Lock()
	defer l.mu.Unlock()
	a := cmp.Or(l.newer[at], l.older[at], &account{})
	_, listed := a.find(offset)
	e.LeftOut = listed && v.CommitLogOffset <= a.lastInLog
	e.Forgotten = e.Over && !e.LeftOut && (e.AtMs < l.knownFrom || offset < a.forgotBelow || s.standby.Load())
	return &e
}
