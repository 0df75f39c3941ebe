package expiry

import (
	"net/netip"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/broker/stats"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/internal/model/ttl"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/metrics"
	"github.com/wheelmq/wheelmq/store"
)

// Options configure a Service.
type Options struct {
	Store     *store.Store
	Appender  *appender.Appender
	State     *logstate.Log
	Topics    *topic.Table
	Groups    *subscription.Table
	Park      due.Parker
	Stats     *stats.Service
	StoreHost netip.AddrPort
	Clock     clock.Clock
	WireClock clock.Clock
	Standby   bool
	Log       logrus.FieldLogger
	Metrics   prometheus.Registerer // may be nil

	Differences *difference.Set
}

// Service is safe for concurrent use. Where a method says so, a nil Service stands for a broker without expiry.
type Service struct {
	opts    Options
	tasks   *tasks.Group
	standby atomic.Bool
	marks   marks
	ledger  ledger
	index   index

	unflushed atomic.Bool   // a dead letter may not be on the disk
	refusal   tasks.Failure // of the last dead letter
}

// New reads the marks from the log.
func New(opts Options) (*Service, error) {
	s := &Service{opts: opts, tasks: tasks.New(opts.WireClock)}
	s.standby.Store(opts.Standby)
	s.marks.open(&s.opts)
	s.ledger = ledger{now: s.now, newer: make(map[place]*account), counts: make(map[string]tally)}
	s.ledger.begin()
	return s, metrics.Register(opts.Metrics, "expiry", s.ledger.table())
}

// Close ends the counting of backlogs.
func (s *Service) Close() error { return s.tasks.Close() }

// Promote ends the standby: reads now count expired records and store dead letters.
func (s *Service) Promote() error {
	s.marks.lead()
	s.ledger.begin()
	s.standby.Store(false)
	return nil
}

// Arrived follows the marks in the log.
func (s *Service) Arrived(a store.Arrival) {
	if logstate.Expiring.In(a.QueueID) {
		s.marks.read()
	}
}

// DeleteTopic forgets the counts of a topic. Its mark stays until the marks are written again.
func (s *Service) DeleteTopic(name string) {
	s.ledger.forget(func(_, topicName string) bool { return topicName == name })
	s.index.forget(name)
}

// DeleteGroup forgets what has expired for a group.
func (s *Service) DeleteGroup(name string) {
	s.ledger.forget(func(group, _ string) bool { return group == name })
}

func (s *Service) now() int64 { return clock.WallMillis(s.opts.Clock) }

// MayExpire reports whether a topic or light queue may hold a record that expires. It accepts a nil Service.
func (s *Service) MayExpire(stored string) bool {
	if s == nil || (!s.marks.any() && !s.opts.Topics.AnyMessageTTL()) {
		return false
	}
	if parent, _, lite := lightname.SplitLite(stored); lite {
		stored = parent
	} else if lightname.Is(stored) {
		return true // a light queue may hold records of any topic
	}
	if topicname.IsDeadLetter(stored) {
		return false
	}
	return s.marks.has(stored) || s.opts.Topics.MessageTTL([]byte(stored)) > 0
}

// End returns the first ms at which a record is expired, or ttl.Never.
func (s *Service) End(v *message.View) int64 { return ttl.End(v, s.topicMs(v.Topic, v.Properties)) }

// Expired reports whether a record is expired now. It accepts a nil Service.
func (s *Service) Expired(v *message.View) bool { return s != nil && s.End(v) <= s.now() }

// topicMs returns the message.ttl that applies to a record, or 0.
func (s *Service) topicMs(storedTopic, props []byte) int64 {
	if !s.opts.Topics.AnyMessageTTL() {
		return 0
	}
	return s.opts.Topics.MessageTTL(ttl.Origin(storedTopic, props))
}
