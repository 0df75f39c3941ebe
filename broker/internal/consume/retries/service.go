package retries

import (
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/store"
)

// Options configure a Service.
type Options struct {
	Store    *store.Store
	Appender due.Appender
	Park     due.Parker
	Topics   *topic.Table
	Groups   *subscription.Table
	Offsets  *offset.Table
	Pops     *pop.Service
	// Subscribes reports whether a connected member of a group subscribes to a topic.
	Subscribes func(group, topic string) bool
	// InPopMode reports whether the broker tells a group's push consumers to pop a topic.
	InPopMode func(group, topic string) bool
	// HoldsPop reports whether a pop of a group waits for a topic.
	HoldsPop func(group, topic string) bool
	// RetryV2 is enableRetryTopicV2.
	RetryV2     func() bool
	Standby     func() bool
	WireClock   clock.Clock
	Differences *difference.Set
	Log         logrus.FieldLogger
}

// Service looks after the retry topics of a broker. It is safe for concurrent use.
type Service struct {
	opts Options
	loop *due.Loop

	moving   sync.Mutex             // held while retries are copied or deleted
	rescuing atomic.Pointer[string] // a topic that must get no more pop retries, or nil

	mu      sync.Mutex           // guards arrived
	arrived map[string]struct{}  // retry topics with new records
	watched map[string]positions // retry topics with waiting retries; only the loop uses it
	// asked has an entry for each group with waiting retries.
	asked    atomic.Pointer[map[string]*requests]
	nextLook int64 // ms on the wire clock
}

// New returns a Service. It copies nothing before Start.
func New(opts Options) *Service {
	s := &Service{
		opts: opts, loop: due.NewLoop(due.LoopOptions{Name: "retries", Clock: opts.WireClock, WireClock: opts.WireClock}),
		arrived: make(map[string]struct{}), watched: make(map[string]positions),
	}
	s.asked.Store(new(map[string]*requests))
	return s
}

// Start starts the service's goroutine.
func (s *Service) Start() {
	for _, name := range s.opts.Store.QueueTopics() {
		s.Arrived(name)
	}
	s.loop.Go(func() { s.loop.Run(s.pass) })
}

// Close stops the service.
func (s *Service) Close() error {
	s.loop.Stop()
	return nil
}

// PopTopic returns the topic for new retries of a group that pops a topic.
func (s *Service) PopTopic(group, topicName string) string {
	name := pop.RetryTopic(group, topicName, s.opts.RetryV2() || lightname.Is(topicName))
	if s.Shared(group, name) {
		return pop.RetryTopic(group, topicName, true)
	}
	return name
}
