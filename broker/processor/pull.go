package processor

import (
	"fmt"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/internal/consume/expiry"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lanes"
	"github.com/wheelmq/wheelmq/broker/internal/consume/pace"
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
		// Find may create the group; nil when it does not exist.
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
	Expiry      *expiry.Service // Deprecated: reads ask Deciders.
	Cold        *cold.Service   // nil: the store has no disk
	Stats       *stats.Service
	WireClock   clock.Clock
	Differences *difference.Set
	Log         logrus.FieldLogger
	InFlight    *inflight.Tracker // may be nil

	// Rewound is set after a test restored the store. A pull at a stale offset or past the end of its queue is then
	// redirected at once to the committed offset.
	Rewound *staleoffsets.Table

	// PullingRetries, if not nil, is told each group that pulls its own retry topic. It must be quick.
	PullingRetries func(group string)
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
	// LongPolling is longPollingEnable; without it a pull is held ShortPollingMs at most.
	LongPolling    bool
	ShortPollingMs int64 // 0: 1,000
	Limits         PullLimits
}

// Pull serves PULL_MESSAGE (11) and LITE_PULL_MESSAGE (361).
//
// It runs on the event loop. A pull with a slow filter moves to the long-poll goroutines, and so does one whose
// messages are not in memory, after they are loaded. Like RocketMQ, it ignores the request field maxMsgBytes.
type Pull struct {
	opts     PullOptions
	settings atomic.Pointer[PullSettings]
	records  records
	exprs    filter.Cache
	denied   atomic.Uint64 // pulls that ended at a denied retry
}

// NewPull returns the pull processor.
func NewPull(opts PullOptions) *Pull {
	p := &Pull{opts: opts, records: records{store: opts.Store, disk: opts.Cold, deciders: opts.Deciders, verdicts: opts.Verdicts, log: opts.Log}}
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
	p.records.limits.Store(&s.Limits)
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

// pullTarget is a validated pull request.
type pullTarget struct {
	group    *subscription.Config
	topic    *topic.Config
	queueID  int32
	offset   int64
	maxNums  int32
	filter   *filter.Filter
	denial   decide.Decider // may be nil
	counters *stats.Group
	connID   uint64
	loaded   int64 // see want
	// passingUntil is the wire time at which the pull stops passing records; see goesOn.
	passingUntil int64
	// stoppedAt is the wire time at which a lane first stopped the pull, or 0; see awaitsLane.
	stoppedAt int64

	grpcID    string     // see grpcClientID
	suspendMs int64      // how long the client lets the broker hold the pull
	deadline  int64      // the end of that on the wire clock, or 0 until the pull is held
	turn      *pace.Turn // its last wait at the group's gate, or nil

	subscription *client.Subscription // the source of filter, if that is a heartbeat
}

func (t *pullTarget) place() inflight.Place {
	return inflight.Place{Group: t.group.GroupName, Topic: t.topic.TopicName, QueueID: t.queueID}
}

func (p *Pull) pull(ex *remoting.Exchange) error {
	var req remoting.PullMessageRequest
	if err := req.Decode(&ex.Req.Ext); err != nil {
		return err
	}
	req.Topic = topicOrLite(&ex.Req.Ext, req.Topic)
	ex.Reply.Ext.Open()
	target, err := p.check(ex, &req)
	if err != nil {
		return err
	}
	if req.SysFlag&remoting.PullFlagCommitOffset != 0 {
		at := p.opts.Lanes.Raise(req.ConsumerGroup, req.Topic, req.QueueID, req.CommitOffset)
		p.opts.Offsets.Commit(req.ConsumerGroup, req.Topic, req.QueueID, at)
	}
	if p.opts.InFlight != nil {
		p.opts.InFlight.Asked(target.place(), target.connID, target.offset)
	}
	p.opts.Offsets.SetPuller(req.ConsumerGroup, req.Topic, req.QueueID, target.connID)
	p.opts.Offsets.SetFilter(req.ConsumerGroup, req.Topic, req.QueueID, target.filter)
	p.opts.Lanes.Reading(target.group.GroupName, target.topic.TopicName)
	if p.opts.PullingRetries != nil && target.ownRetries() {
		p.opts.PullingRetries(target.group.GroupName)
	}
	queue := p.opts.Store.Queue(req.Topic, req.QueueID)
	if p.opts.Cold.Limits(target.at(queue, target.offset)) {
		return p.limit(ex, target, req.ConsumerGroup)
	}
	if p.slowRead(queue, &target) && !p.opts.Polls.Full() {
		p.resume(ex.Defer(), target)
		return nil
	}
	got, gate := p.read(queue, &target, &ex.Reply)
	if got.waitsForDisk(&target) {
		p.load(ex.Defer(), target, queue, got.next)
		return nil
	}
	if got.goesOn {
		p.readOn(ex.Defer(), target, got.next)
		return nil
	}
	p.recordPull(&target, req.ConsumerGroup, req.Topic, got.next)
	switch {
	case gate != nil:
		p.awaitTurn(gate, ex.Defer(), target)
	case p.awaitsLane(&target, &got):
		p.holdForLane(ex.Defer(), target)
	case got.stopped && got.code == remoting.PullNotFound && target.suspendMs > 0 && !p.opts.Polls.Full():
		p.holdStopped(ex, target)
	case got.code == remoting.PullNotFound && target.suspendMs > 0 && !p.opts.Polls.Full():
		p.park(ex, target)
	}
	return nil
}

// recordPull records how far a group has pulled and, until it commits, where it began. Tools and broadcasting groups
// keep their own offsets.
func (p *Pull) recordPull(t *pullTarget, group, topicName []byte, next int64) {
	if p.opts.Offsets.Pulled(group, topicName, t.queueID, next) || t.group.GroupName == subscription.ToolsGroup {
		return
	}
	if online := p.opts.Clients.Group(group); online == nil || !online.Broadcast() {
		p.opts.Offsets.RecordStart(group, topicName, t.queueID, min(t.offset, next))
	}
}

// check validates a pull, in RocketMQ's order.
func (p *Pull) check(ex *remoting.Exchange, req *remoting.PullMessageRequest) (pullTarget, error) {
	target := pullTarget{queueID: req.QueueID, offset: req.QueueOffset, maxNums: req.MaxMsgNums, connID: ex.Conn.ID()}
	target.grpcID = grpcClientID(ex.Conn)
	if req.SysFlag&remoting.PullFlagSuspend != 0 {
		target.suspendMs = req.SuspendTimeoutMillis
	}
	if p.opts.Readable != nil && !p.opts.Readable() {
		return target, forbid(ex, forbiddenBroker, "the broker[%s] pulling message is forbidden", p.opts.BrokerName)
	}
	if p.settings.Load().NoLitePull && ex.Req.Code == remoting.LitePullMessage {
		return target, forbid(ex, forbiddenBroker, "the broker[%s] for lite pull consumer is forbidden", p.opts.BrokerName)
	}
	target.group = p.opts.Groups.Find(req.ConsumerGroup)
	if target.group == nil {
		return target, remoting.Errorf(remoting.SubscriptionGroupNotExist,
			"subscription group [%s] does not exist, %s", req.ConsumerGroup, faq)
	}
	if !target.group.ConsumeEnable {
		return target, forbid(ex, forbiddenGroup, "subscription group no permission, %s", req.ConsumerGroup)
	}
	target.topic = p.opts.Topics.Get(req.Topic)
	if target.topic == nil {
		return target, remoting.Errorf(remoting.TopicNotExist, "topic[%s] not exist, apply first please! %s", req.Topic, faq)
	}
	if target.topic.Perm&topic.PermRead == 0 {
		return target, forbid(ex, forbiddenTopic, "the topic[%s] pulling message is forbidden", req.Topic)
	}
	if topic.Rule(req.Topic).NoPull && string(req.ConsumerGroup) != subscription.ToolsGroup &&
		p.opts.Differences.Use(difference.SystemTopicsForTools) {
		return target, forbid(ex, forbiddenTopic,
			"the topic[%s] holds undelivered messages; only %s may pull from it", req.Topic, subscription.ToolsGroup)
	}
	if req.QueueID < 0 || req.QueueID >= target.topic.ReadQueueNums {
		return target, illegalQueue(ex, remoting.InvalidParameter, target.topic, req.QueueID)
	}
	target.denial = denialIn(target.topic.TopicName, p.opts.Rights, ex)
	target.counters = p.opts.Stats.GroupCounters(req.ConsumerGroup, req.Topic)
	var err error
	target.filter, err = p.subscribed(ex, req, &target)
	return target, err
}

// forbid returns code 16 and sets forbiddenType.
func forbid(ex *remoting.Exchange, forbiddenType int64, format string, args ...any) error {
	ex.Reply.Ext.Int("forbiddenType", forbiddenType)
	return &remoting.Error{Code: remoting.NoPermission, Remark: fmt.Sprintf(format, args...)}
}
