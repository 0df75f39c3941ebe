package processor

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/internal/consume/expiry"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lanes"
	"github.com/wheelmq/wheelmq/broker/internal/consume/orphans"
	"github.com/wheelmq/wheelmq/broker/internal/consume/pace"
	"github.com/wheelmq/wheelmq/broker/internal/consume/skipped"
	"github.com/wheelmq/wheelmq/broker/internal/consume/start"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/staleoffsets"
	"github.com/wheelmq/wheelmq/broker/stats"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// pullFlagLite marks the pulls of Java's DefaultLitePullConsumer.
const pullFlagLite = 1 << 4

// Values of forbiddenType, the reason for code 16.
const (
	forbiddenBroker    = 1
	forbiddenGroup     = 2
	forbiddenTopic     = 3
	forbiddenBroadcast = 4
	forbiddenPair      = 5 // the group, for this topic
)

// faq is the suffix of many of RocketMQ's remarks.
const faq = "\nSee https://rocketmq.apache.org/docs/bestPractice/06FAQ for further details."

type (
	topicReader interface {
		Get(name []byte) *topic.Config
	}
	groupFinder interface {
		// Find may create the group, and returns nil for a group that does not exist.
		Find(name []byte) *subscription.Config
		// Forbids reports whether a group may not read a topic.
		Forbids(group, topicName []byte) bool
	}
)

// PullOptions configure a Pull.
type PullOptions struct {
	Topics      topicReader
	Groups      groupFinder
	Clients     *client.Registry
	Offsets     *offset.Table
	Store       messageLog
	Polls       *longpoll.Service
	Rights      Rights         // may be nil
	Pace        *pace.Service  // may be nil
	Lanes       *lanes.Service // may be nil
	Deciders    []decide.Source
	Skipped     *skipped.Tracker  // may be nil
	Broadcasts  *start.Broadcasts // may be nil
	Expiry      *expiry.Service   // Deprecated: reads ask Deciders.
	Cold        *cold.Service     // nil: the store has no disk
	Orphans     *orphans.Service  // may be nil
	Stats       *stats.Service
	WireClock   clock.Clock
	Differences *difference.Set
	Log         logrus.FieldLogger
	InFlight    *inflight.Tracker // may be nil

	// Rewound is nil except after a test has reset the store. A pull at a stale offset or past the end of its queue is then
	// redirected at once to the committed offset.
	Rewound     *staleoffsets.Table
	RetryTopics retryTopics // needed only with Rewound

	// PullingRetries, if not nil, is told each group that pulls its own retry topic. It must be quick.
	PullingRetries func(group string)
	// PulledBroadcast, if not nil, is told where the next pull of a broadcasting member begins. It must be quick.
	PulledBroadcast func(group string, connID uint64, q *store.ConsumeQueue, next int64)
	// Readable reports whether brokerPermission allows reading. nil means true.
	Readable func() bool
	// PropertyFilter reports enablePropertyFilter. nil means false.
	PropertyFilter func() bool
	// Verdicts counts the results of SQL92 filters. It may be nil.
	Verdicts *filter.Verdicts
	// Slave reports whether the broker is a slave. nil means false.
	Slave func() bool
	// ConfirmedMax returns the offset from which a failover may take back the messages of a queue. It may be nil.
	ConfirmedMax func(*store.ConsumeQueue) int64
	// NextOffset, if not nil, is store.Store.NextOffset.
	NextOffset func(*store.ConsumeQueue) int64
	// HiddenAsTold reports whether a topic's old messages are gone here only because of a purge or the master's order,
	// and not by this slave's own retention. The master then lacks these messages too. HiddenAsTold may be nil.
	HiddenAsTold func(topic string) bool
	// BrokerName appears in remarks.
	BrokerName string
	PullSettings
}

// PullSettings are keys that may change while the server runs.
type PullSettings struct {
	// NoLitePull is litePullMessageEnable=false.
	NoLitePull bool
	// SlaveRead is slaveReadEnable.
	SlaveRead bool
	// LongPolling is longPollingEnable. If false, a pull is held ShortPollingMs at most.
	LongPolling    bool
	ShortPollingMs int64 // 0: 1,000
	Limits         PullLimits
}

// Pull serves PULL_MESSAGE (11) and LITE_PULL_MESSAGE (361).
//
// A pull begins on the event loop, and goes on elsewhere if the filter is slow or the messages are not in memory; see poll.
// Like RocketMQ, Pull ignores the request field maxMsgBytes.
type Pull struct {
	opts     PullOptions
	settings atomic.Pointer[PullSettings]
	driver   driver
	exprs    filter.Cache
	denied   atomic.Uint64 // pulls that ended at a denied retry
}

// NewPull returns the pull processor.
func NewPull(opts PullOptions) *Pull {
	p := &Pull{opts: opts, driver: driver{
		records: records{store: opts.Store, disk: opts.Cold, deciders: opts.Deciders, skipped: opts.Skipped, verdicts: opts.Verdicts, log: opts.Log},
		polls:   opts.Polls, pace: opts.Pace, wireClock: opts.WireClock, differences: opts.Differences, orphans: opts.Orphans,
	}}
	p.Set(opts.PullSettings)
	return p
}

// Set changes the settings for later pulls.
func (p *Pull) Set(s PullSettings) {
	s.Limits.setDefaults()
	if s.ShortPollingMs <= 0 {
		s.ShortPollingMs = 1000
	}
	p.settings.Store(&s)
	p.driver.limits.Store(&s.Limits)
}

// Routes returns the request codes and their handlers.
func (p *Pull) Routes() []remoting.Route {
	pull := remoting.Route{
		Code: remoting.PullMessage, Does: remoting.Pulls, Class: remoting.Inline, Handler: p.pull, Since: "3.0",
		Test: "broker/processor/pull_test.go",
	}
	lite := pull
	lite.Code = remoting.LitePullMessage
	lite.Name = "LITE_PULL_MESSAGE"
	lite.Since = "4.9"
	return []remoting.Route{pull, lite}
}

// errColdLimit has RocketMQ's remark.
var errColdLimit = &remoting.Error{Code: remoting.SystemBusy, Remark: "This consumer group is reading cold data. It has been flow control"}

// pullPoll is the reader of a pull.
type pullPoll struct {
	poll
	p            *Pull
	queue        *store.ConsumeQueue // may be nil
	progress     offset.Ref
	counters     *stats.Group
	subscription *client.Subscription // the source of filter, if that is a heartbeat
	subVersion   int64                // of the request
	holdMs       int64                // how long the broker may hold the pull
	passingUntil int64                // when the pull stops passing records, on the wire clock; see goesOn
	litePull     bool                 // the request is LITE_PULL_MESSAGE
	byHeartbeat  bool                 // the request carries no subscription
	goClient     bool                 // the request is from the Go client

	dataLossClient // set only after a data loss

	groupName, topicName []byte // as bytes, which the tables take
}

var pullPolls = sync.Pool{New: func() any { return new(pullPoll) }}

func (p *Pull) pull(ex *remoting.Exchange) error {
	var req remoting.PullMessageRequest
	if err := req.Decode(&ex.Req.Ext); err != nil {
		return err
	}
	req.Topic = topicOrLite(&ex.Req.Ext, req.Topic)
	ex.Reply.Ext.Open()
	if p.afterTestReset() {
		if verdict := p.admitAfterTestReset(ex.Conn, &req); verdict != staleoffsets.Serve {
			return p.turnBack(ex, &req, verdict)
		}
	}
	r := p.newPoll(ex, &req)
	if err := p.check(ex, &req, r); err != nil {
		return err
	}
	r.findQueue()
	if r.byHeartbeat && req.SysFlag&remoting.PullFlagCommitOffset == 0 { // as from a broadcasting push consumer
		at, decided := p.opts.Broadcasts.PullFrom(r.connID, r.group.GroupName, r.queue, r.offset)
		if !decided {
			return errStartUnknown
		}
		r.offset = at
	}
	if p.afterDataLoss() {
		r.admitAfterDataLoss(ex, &req)
	}
	if req.SysFlag&remoting.PullFlagCommitOffset != 0 {
		at := p.opts.Lanes.Raise(req.ConsumerGroup, req.Topic, req.QueueID, req.CommitOffset)
		r.progress.Commit(at)
	}
	r.trackRequestOnTestServer()
	r.progress.Pulling(r.connID, r.filter)
	p.opts.Lanes.Reading(r.group.GroupName, r.topic.TopicName)
	if p.opts.PullingRetries != nil && r.ownRetries() {
		p.opts.PullingRetries(r.group.GroupName)
	}
	switch {
	case p.opts.Cold.Limits(r.at(r.queue, r.offset)):
		return r.slowDown()
	case r.filter.ByProperties() && r.queue != nil && r.filter.SlowFor(r.queue.Max()-r.offset) && !r.polls.Full():
		r.proceed(forWorker)
	default:
		r.attempt()
	}
	return nil
}

func (p *Pull) newPoll(ex *remoting.Exchange, req *remoting.PullMessageRequest) *pullPoll {
	r := pullPolls.Get().(*pullPoll)
	r.begin(&p.driver, ex, r)
	r.p = p
	r.kind, r.how = longpoll.Pull, decide.Pull
	r.groupName, r.topicName = append(r.groupName, req.ConsumerGroup...), append(r.topicName, req.Topic...)
	r.queueID, r.offset = req.QueueID, req.QueueOffset
	r.asked = req.QueueOffset
	r.progress.Bind(p.opts.Offsets, r.groupName, r.topicName, r.queueID)
	r.litePull, r.byHeartbeat = ex.Req.Code == remoting.LitePullMessage, req.SysFlag&remoting.PullFlagSubscription == 0
	r.maxNums = max(req.MaxMsgNums, 1)
	r.subVersion, r.goClient = req.SubVersion, ex.Req.Language == remoting.LanguageGo
	if req.SysFlag&remoting.PullFlagSuspend != 0 {
		r.holdMs = req.SuspendTimeoutMillis
	}
	if s := p.settings.Load(); !s.LongPolling {
		r.holdMs = min(r.holdMs, s.ShortPollingMs)
	}
	return r
}

// slowDown serves a group that is over a threshold for cold reads. A push consumer pauses after an error by itself, and
// any other consumer gets one message after a wait.
func (r *pullPoll) slowDown() error {
	online := r.p.opts.Clients.Group(r.groupName)
	if (online != nil && online.ConsumeType == client.ConsumePassively) || r.polls.Full() {
		return errColdLimit
	}
	r.maxNums = 1
	r.proceed(forThreshold)
	return nil
}

// recordPull records how far a group has pulled and, until the first commit, where the group began. Tools and broadcasting groups
// keep their own offsets.
func (r *pullPoll) recordPull(next int64) {
	if r.p.opts.Offsets.JustRestored() && r.got.code != remoting.PullOffsetMoved {
		r.p.opts.Offsets.Guard().Give(r.asReader(), next)
	}
	if r.progress.Pulled(next) || r.group.GroupName == subscription.ToolsGroup {
		return
	}
	if online := r.p.opts.Clients.Group(r.groupName); online == nil || !online.Broadcast() {
		skipped := min(r.offset, next) - r.got.min
		// Other consumers choose their offsets, and may keep them elsewhere.
		isPush := online != nil && online.ConsumeType != client.ConsumeActively
		if skipped > 0 && isPush && r.p.opts.Offsets.QueryStart(r.groupName, r.topicName, r.queueID) == offset.None {
			r.counters.Outcomes.Skipped.Add(skipped)
		}
		if start := min(r.offset, next); isPush {
			r.p.opts.Offsets.RecordStart(r.groupName, r.topicName, r.queueID, start)
		} else {
			r.p.opts.Offsets.RecordUncommitted(r.groupName, r.topicName, r.queueID, start, r.got.code == remoting.Success)
		}
	} else {
		r.p.opts.Offsets.ForgetStart(r.groupName, r.topicName, r.queueID) // a pull before its heartbeat may have recorded one
		if r.p.opts.PulledBroadcast != nil {
			r.p.opts.PulledBroadcast(r.group.GroupName, r.connID, r.queue, next)
		}
	}
}

// check validates a pull, in RocketMQ's order.
func (p *Pull) check(ex *remoting.Exchange, req *remoting.PullMessageRequest, r *pullPoll) (err error) {
	if err := r.checkReadable(); err != nil {
		return err
	}
	r.denial = denialIn(r.topic.TopicName, p.opts.Rights, ex)
	r.counters = p.opts.Stats.GroupCounters(req.ConsumerGroup, req.Topic)
	r.filter, err = p.subscribed(req, r)
	return err
}

func (r *pullPoll) recheck() error {
	if err := r.checkReadable(); err != nil || !r.byHeartbeat {
		return err
	}
	return r.checkSubscriber()
}

// checkReadable loads the group and the topic, and rejects a pull that their settings or the broker's forbid.
func (r *pullPoll) checkReadable() error {
	opts := &r.p.opts
	if opts.Readable != nil && !opts.Readable() {
		return r.forbid(forbiddenBroker, "the broker[%s] pulling message is forbidden", opts.BrokerName)
	}
	if r.litePull && r.p.settings.Load().NoLitePull {
		return r.forbid(forbiddenBroker, "the broker[%s] for lite pull consumer is forbidden", opts.BrokerName)
	}
	r.group = findGroup(opts.Groups, r.groupName, r.ex) // nil for a held pull, which must not bring back a deleted group
	if r.group == nil {
		return remoting.Errorf(remoting.SubscriptionGroupNotExist, "subscription group [%s] does not exist, %s", r.groupName, faq)
	}
	if !r.group.ConsumeEnable {
		return r.forbid(forbiddenGroup, "subscription group no permission, %s", r.groupName)
	}
	checked := r.topic
	switch r.topic = opts.Topics.Get(r.topicName); {
	case r.topic == nil:
		return remoting.Errorf(remoting.TopicNotExist, "topic[%s] not exist, apply first please! %s", r.topicName, faq)
	case r.topic == checked: // every change makes a new Config
	case r.topic.Perm&topic.PermRead == 0:
		return r.forbid(forbiddenTopic, "the topic[%s] pulling message is forbidden", r.topicName)
	case topic.Rule(r.topicName).NoPull && string(r.groupName) != subscription.ToolsGroup &&
		opts.Differences.Use(difference.SystemTopicsForTools):
		return r.forbid(forbiddenTopic,
			"the topic[%s] holds undelivered messages; only %s may pull from it", r.topicName, subscription.ToolsGroup)
	case r.queueID < 0 || r.queueID >= r.topic.ReadQueueNums:
		return illegalQueue(r.conn, remoting.InvalidParameter, r.topic, r.queueID)
	}
	return nil
}

// forbid returns code 16 and sets forbiddenType.
func (r *pullPoll) forbid(forbiddenType int64, format string, args ...any) error {
	r.reply.Ext.Int("forbiddenType", forbiddenType)
	return &remoting.Error{Code: remoting.NoPermission, Remark: fmt.Sprintf(format, args...)}
}
