package lifecycle

import (
	"fmt"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
)

// mode says how a message is sent, and what is expected of it. It is the start of the body.
type mode string

// Applications send these.
const (
	plain   mode = "plain"
	async   mode = "async"
	keyed   mode = "keyed"   // ordered within its key
	delayed mode = "delayed" // due after delay
	retried mode = "retried" // the consumer fails its first attempt
)

// The suite sends these itself, to a queue of its choice.
const (
	history mode = "history" // lies before the consumer group's start, so it must never arrive
	probe   mode = "probe"   // shows that a queue is being read
)

// delay is what the applications give a delayed message.
const delay = 5 * time.Second

// message is what is known about one send.
type message struct {
	body           string
	mode           mode
	key            int
	sent, returned time.Time
	failure        string
	answered       chan struct{}
	deliveries     int
	consumed       time.Time // the earliest delivery
}

// stream records the messages of one topic and its consumer group.
type stream struct {
	topic  string
	kind   consumerKind
	window window

	mu       sync.Mutex
	messages []*message // in the order of their sends
	byBody   map[string]*message
}

func newStream(topic string, kind consumerKind) *stream {
	return &stream{topic: topic, kind: kind, byBody: make(map[string]*message)}
}

// add registers a message that is about to be sent.
func (s *stream) add(how mode, key int) *message {
	s.mu.Lock()
	defer s.mu.Unlock()
	body := fmt.Sprintf("%s/%s/%d", how, s.topic, len(s.messages))
	m := &message{body: body, mode: how, key: key, sent: time.Now(), answered: make(chan struct{})}
	s.messages = append(s.messages, m)
	s.byBody[body] = m
	return m
}

// record notes a report. It returns false if the message is not of this stream.
func (s *stream) record(r report) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.byBody[r.body]
	switch {
	case m == nil:
		return false
	case r.what == "consumed":
		m.deliveries++
		if m.deliveries == 1 || r.at.Before(m.consumed) {
			m.consumed = r.at
		}
	default:
		m.returned, m.failure = r.at, r.detail
		close(m.answered)
	}
	return true
}

func (s *stream) snapshot() []message {
	s.mu.Lock()
	defer s.mu.Unlock()
	return lists.Map(s.messages, func(m *message) message { return *m })
}
