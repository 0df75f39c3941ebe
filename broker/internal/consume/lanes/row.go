package lanes

import (
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/internal/model/topicname"
)

// All positions are log offsets, because a recreated topic repeats queue offsets.
const (
	// here stands for the offset of the row's own record, which is not known until the record is stored.
	here int64 = -1
	// endless ends a range that has no end yet.
	endless int64 = math.MaxInt64
)

// A row is the state of one lane's group. As JSON it is the body of a record in message.TopicLanes.
type row struct {
	Group string `json:"group"`
	// Base and Name are the last declaration. A removed row has none.
	Base string `json:"base,omitempty"`
	Name string `json:"name,omitempty"`
	// Released, if not 0, is where the group became an ordinary one or was deleted.
	Released int64  `json:"released,omitempty"`
	Spans    []span `json:"spans,omitempty"` // oldest first; only the last may be open
	// Topics has, by topic, a log offset. The spans that begin there or later cover the topic.
	Topics map[string]int64 `json:"topics,omitempty"`
	// Copying means that the log after this row may hold copies that the row does not account for.
	Copying    bool  `json:"copying,omitempty"`
	HandedOver int64 `json:"handedOver,omitempty"`

	at, queueOffset int64 // of the row's record, in the log and in its queue
}

// A span is one opening of a lane: the log offsets [From, To). To is endless while the lane is open.
type span struct {
	Base string `json:"base"`
	Name string `json:"name"`
	From int64  `json:"from"`
	To   int64  `json:"to"`
	// The retries in [RetriesFrom, RetriesTo) belong to the span. That range ends with the next opening, or by endRelease.
	RetriesFrom int64 `json:"retriesFrom"`
	RetriesTo   int64 `json:"retriesTo"`
	// After a reopening, two spans share a range of retries (reopen.go). The range ends at LateTo of the earlier span, which
	// equals SharedTo of the later one. Each has its own field, because the earlier span may leave the row first.
	LateTo   int64 `json:"lateTo,omitempty"`
	SharedTo int64 `json:"sharedTo,omitempty"`
	// Left has the progress of the hand-over, by queue. In a queue without an entry the hand-over has not begun.
	Left []leftover `json:"left,omitempty"`
	// Settled means that the hand-over is complete except for retries. Done means that the retries are complete too.
	Settled bool `json:"settled,omitempty"`
	Done    bool `json:"done,omitempty"`
	// CopiesTo, if not 0, is a log offset after all copies of the span's messages, apart from retries.
	CopiesTo int64 `json:"copiesTo,omitempty"`
}

type queueKey struct {
	Topic string `json:"topic"`
	ID    int32  `json:"queueId"`
}

// A leftover is what a closed lane has left in one queue.
type leftover struct {
	queueKey
	// The members may have received [Held, Given). Once Cut is set, the hand-over copies that range and advances Held.
	Held  int64   `json:"held"`
	Given int64   `json:"given"`
	Cut   bool    `json:"cut,omitempty"`
	Acked []int64 `json:"acked,omitempty"` // records in that range which an ordered pop has acknowledged
	// Next is how far the hand-over has copied the records from Given on. Held <= Given <= Next.
	Next int64 `json:"next"`
}

// clone returns a row that may be changed.
func (r *row) clone() *row {
	c := *r
	c.Topics, c.Spans = maps.Clone(r.Topics), slices.Clone(r.Spans)
	for i := range c.Spans {
		c.Spans[i].Left = slices.Clone(c.Spans[i].Left)
	}
	return &c
}

// place replaces each here by the offset of the row's record.
func (r *row) place(at int64) {
	resolve := func(offset *int64) {
		if *offset == here {
			*offset = at
		}
	}
	r.at = at
	resolve(&r.Released)
	for i := range r.Spans {
		s := &r.Spans[i]
		for _, offset := range []*int64{&s.From, &s.To, &s.RetriesFrom, &s.RetriesTo, &s.LateTo, &s.SharedTo, &s.CopiesTo} {
			resolve(offset)
		}
	}
	for name, from := range r.Topics {
		resolve(&from)
		r.Topics[name] = from
	}
}

// last returns the latest span, or nil.
func (r *row) last() *span {
	if len(r.Spans) == 0 {
		return nil
	}
	return &r.Spans[len(r.Spans)-1]
}

// open returns the open span, or nil.
func (r *row) open() *span {
	if s := r.last(); s != nil && s.To == endless {
		return s
	}
	return nil
}

// claimsRetries reports whether the retries that arrive from now on fall into a span.
func (r *row) claimsRetries() bool { return len(r.Spans) > 0 && r.last().RetriesTo == endless }

// settled reports whether all closed spans have Settled set.
func (r *row) settled() bool {
	return !slices.ContainsFunc(r.Spans, func(s span) bool { return s.To != endless && !s.Settled })
}

// retired reports whether the group is a closed lane whose members hold nothing.
func (r *row) retired() bool { return r.open() == nil && r.Released == 0 && !r.holds() }

// done reports whether nothing is left to hand over, now or later.
func (r *row) done() bool {
	return !slices.ContainsFunc(r.Spans, func(s span) bool { return !s.Done })
}

func (r *row) covers(s *span, topic string) bool {
	from, listed := r.Topics[topic]
	return listed && from <= s.From
}

func (r *row) lists(topic string) bool {
	_, listed := r.Topics[topic]
	return listed
}

// list makes the open span, if there is one, and all later spans cover a topic.
func (r *row) list(topic string) {
	if r.Topics == nil {
		r.Topics = make(map[string]int64)
	}
	switch sp := r.open(); {
	case r.lists(topic):
	case sp != nil:
		r.Topics[topic] = sp.From
	default:
		r.Topics[topic] = here
	}
}

// bounds returns the span's range in a topic or in a retry topic.
func (s *span) bounds(topic string) (from, to int64) {
	if isRetry(topic) {
		return s.RetriesFrom, max(s.RetriesTo, s.LateTo)
	}
	return s.From, s.To
}

// leftIn returns the entry of a queue, or nil.
func (s *span) leftIn(k queueKey) *leftover {
	for i := range s.Left {
		if s.Left[i].queueKey == k {
			return &s.Left[i]
		}
	}
	return nil
}

// begin returns the entry of a queue, and adds a missing entry.
func (s *span) begin(k queueKey) *leftover {
	if left := s.leftIn(k); left != nil {
		return left
	}
	from, _ := s.bounds(k.Topic)
	s.Left = append(s.Left, leftover{queueKey: k, Held: from, Given: from, Next: from, Cut: true})
	return &s.Left[len(s.Left)-1]
}

// passed notes that the hand-over has dealt with the record at a log offset.
func (l *leftover) passed(at int64) {
	if at < l.Given {
		l.Held = max(l.Held, at+1)
		return
	}
	l.Next = max(l.Next, at+1)
}

func isRetry(topic string) bool { return topicname.IsRetry(topic) }

// isRetryOf reports whether a topic has the name of one of a group's retry topics.
func isRetryOf(topic, group string) bool {
	rest, retry := topicname.CutRetry(topic)
	rest, named := strings.CutPrefix(rest, group)
	if !retry || !named {
		return false
	}
	return rest == "" || rest[0] == '_' || rest[0] == '+'
}
