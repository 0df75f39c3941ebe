package processor

import (
	"cmp"
	"math/rand/v2"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/internal/consume/expiry"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lanes"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lite"
	"github.com/wheelmq/wheelmq/broker/internal/consume/pace"
	"github.com/wheelmq/wheelmq/broker/internal/consume/skipped"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/broker/stats"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/model/bounded"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// Bounds of a pop.
const (
	maxPop = 32 // messages (RocketMQ 5.5.0)
	// popLateMs is how long after its poll deadline a pop is still accepted (RocketMQ 5.5.0).
	popLateMs = 500
	// popEarlyMs is how long before that deadline a held pop is answered (RocketMQ 5.5.0).
	popEarlyMs = 50
	// maxInvisibleMs bounds invisible times to 34 years.
	maxInvisibleMs = 1 << 40
)

// Values of reviveQid in receipt handles.
const (
	orderReviveQid = 999 // ordered pops
	reviveQueues   = 8   // other pops rotate below this (reviveQueueNum)
)

// PopOptions configure a Pop.
type PopOptions struct {
	Topics      topicReader
	Groups      groupFinder
	Offsets     *offset.Table
	Windows     *pop.Service
	Lite        *lite.Service
	Store       *store.Store
	Polls       *longpoll.Service
	Rights      Rights         // may be nil
	Pace        *pace.Service  // may be nil
	Lanes       *lanes.Service // may be nil
	Deciders    []decide.Source
	Skipped     *skipped.Tracker // may be nil
	Expiry      *expiry.Service  // Deprecated: reads ask Deciders.
	Cold        *cold.Service    // nil: the store has no disk
	Stats       *stats.Service
	Clock       clock.Clock
	WireClock   clock.Clock
	Differences *difference.Set
	Log         logrus.FieldLogger
	Limits      PullLimits
	Verdicts    *filter.Verdicts  // may be nil
	InFlight    *inflight.Tracker // may be nil

	// Popping, if not nil, is told the group of each pop. It must be quick.
	Popping func(group string)
	// Readable reports whether brokerPermission allows reading. nil means true.
	Readable   func() bool
	BrokerName string
	BrokerIP   string // in remarks
	// TimersOff is timerWheelEnable=false, with which RocketMQ refuses pops.
	TimersOff bool
	// SyncFlush delays replies until the pop journal is synced.
	SyncFlush bool
	PopSettings
}

// PopSettings are keys that may change while the server runs.
type PopSettings struct {
	// RetryV2 is enableRetryTopicV2: which retry topic is read first.
	RetryV2 bool
	// MaxInFlight is as in pop.Settings.
	MaxInFlight int64
	// ActualRetryTopic is popResponseReturnActualRetryTopic: retries are delivered as stored.
	ActualRetryTopic bool
	// RetryPercent is the share of pops that read retry topics first (popFromRetryProbability). RetryPercentPriority
	// replaces RetryPercent for priority topics.
	RetryPercent, RetryPercentPriority int
	// LowQueuesFirst is priorityOrderAsc=false: queue 0 has the highest priority.
	LowQueuesFirst bool
	// NewGroupsAtEnd is initPopOffsetByCheckMsgInMem=false: initMode 1 starts at the last message even if the first
	// one is still in memory.
	NewGroupsAtEnd bool
}

// Pop serves POP_MESSAGE (200050), PEEK_MESSAGE (200052), NOTIFICATION (200054), POLLING_INFO (200055) and
// POP_LITE_MESSAGE (200070). Like Pull, a pop runs on the event loop and moves slow reads to the long-poll goroutines.
type Pop struct {
	opts     PopOptions
	driver   driver
	exprs    filter.Cache
	broken   brokenFilters
	popped   atomic.Uint32 // for reviveQid
	settings atomic.Pointer[PopSettings]
}

// NewPop returns the pop processor.
func NewPop(opts PopOptions) *Pop {
	p := &Pop{opts: opts, driver: driver{
		records: records{store: opts.Store, disk: opts.Cold, deciders: opts.Deciders, skipped: opts.Skipped, verdicts: opts.Verdicts, log: opts.Log},
		polls:   opts.Polls, pace: opts.Pace, wireClock: opts.WireClock, differences: opts.Differences,
	}}
	p.Limit(opts.Limits)
	p.Set(opts.PopSettings)
	return p
}

// Set changes the settings for later pops.
func (p *Pop) Set(s PopSettings) { p.settings.Store(&s) }

// Limit changes the reply limits for later pops.
func (p *Pop) Limit(l PullLimits) {
	l.setDefaults()
	p.driver.limits.Store(&l)
}

// Routes returns the request codes and their handlers.
func (p *Pop) Routes() []remoting.Route {
	const test = "broker/processor/pop_test.go"
	return []remoting.Route{
		{Code: remoting.PopMessage, Does: remoting.Consumes, Class: remoting.Inline, Handler: p.pop, Since: "5.0", Test: test},
		{Code: remoting.PopLiteMessage, Does: remoting.Consumes, Class: remoting.Inline, Handler: p.popLite, Since: "5.5",
			Test: "broker/lite_replay_test.go"},
		{Code: remoting.PeekMessage, Does: remoting.ReadsLog, Class: remoting.Query, Handler: rpc.Handler(p.peek), Since: "5.0", Test: test},
		{Code: remoting.Notification, Does: remoting.Consumes, Class: remoting.Inline, Handler: p.notification, Since: "5.0",
			Test: test},
		{Code: remoting.PollingInfo, Does: remoting.Reads, Class: remoting.Inline, Handler: rpc.Handler(p.pollingInfo), Since: "5.0",
			Test: test},
	}
}

func (p *Pop) pop(ex *remoting.Exchange) error {
	var req remoting.PopMessageRequest
	if err := remoting.DecodeHeader(&ex.Req.Ext, &req); err != nil {
		return err
	}
	r := p.newPoll(ex, req.QueueID, req.MaxMsgNums)
	if err := p.check(ex, &req, r); err != nil {
		// RocketMQ sends a zero header with every error.
		remoting.EncodeHeader(&ex.Reply.Ext, new(remoting.PopMessageResponse))
		return err
	}
	p.opts.Lanes.Reading(r.group.GroupName, r.topic.TopicName)
	if r.http {
		p.opts.Skipped.Receiving(r.group.GroupName, r.topic.TopicName, r.filter)
	}
	if p.opts.Popping != nil {
		p.opts.Popping(r.group.GroupName)
	}
	if p.opts.SyncFlush {
		r.detach()
	}
	r.cold = r.missingFirstUnits()
	switch {
	case r.cold != nil:
		r.proceed(forDisk)
	case r.filter.ByProperties() && r.filter.SlowFor(r.available()) && !r.polls.Full():
		r.proceed(forWorker)
	default:
		r.attempt()
	}
	return nil
}

// check validates a pop, in RocketMQ's order.
func (p *Pop) check(ex *remoting.Exchange, req *remoting.PopMessageRequest, r *popPoll) (err error) {
	lateMs := r.setDeadline(req.BornTime, req.PollTime)
	if err := p.checkRequest(lateMs, req.MaxMsgNums); err != nil {
		return err
	}
	if p.opts.TimersOff && !p.opts.Differences.Use(difference.PopWithoutTimers) {
		return remoting.Errorf(remoting.SystemError,
			"the broker[%s] pop message is forbidden because timerWheelEnable is false", p.opts.BrokerIP)
	}
	if r.topic, r.group, err = p.readable(ex.Conn, req.Topic, req.ConsumerGroup, req.QueueID, ex); err != nil {
		return err
	}
	if r.filter, err = p.compile(req.ConsumerGroup, req.Topic, req.ExpressionType, req.Expression); err != nil {
		return err
	}
	r.groupName = append(r.groupName[:0], r.group.GroupName...)
	r.denial = denialIn(r.topic.TopicName, p.opts.Rights, ex)
	r.dice = rand.IntN(100)
	r.invisibleMs, r.fromMax = min(max(req.InvisibleTime, 0), maxInvisibleMs), req.InitMode != 0
	if req.Order {
		r.order, r.how = true, decide.PopInOrder
		r.attemptID = string(req.AttemptID)
	}
	return bounded.Name.Check("attemptId", len(req.AttemptID))
}

// checkRequest makes the checks that concern no topic. lateMs is the time since the end of the poll.
func (p *Pop) checkRequest(lateMs int64, maxNums int32) error {
	if lateMs > popLateMs {
		return remoting.Errorf(remoting.PollingTimeout, "the broker[%s] pop message is timeout too much", p.opts.BrokerIP)
	}
	if p.opts.Readable != nil && !p.opts.Readable() {
		return remoting.Errorf(remoting.NoPermission, "the broker[%s] pop message is forbidden", p.opts.BrokerIP)
	}
	if maxNums > maxPop {
		return remoting.Errorf(remoting.InvalidParameter,
			"the broker[%s] pop message's num is greater than %d", p.opts.BrokerIP, maxPop)
	}
	if maxNums < 0 {
		return remoting.Errorf(remoting.InvalidParameter,
			"the broker[%s] pop message's num is %d, less than 0", p.opts.BrokerIP, maxNums)
	}
	return nil
}

// setDeadline sets the deadline of a pop or a notification, which a fast client clock cannot extend. lateMs is the time
// since the end of the client's poll.
func (p *poll) setDeadline(bornTime, pollTime int64) (lateMs int64) {
	now := p.wireMs
	bornTime = cmp.Or(bornTime, now)
	if until := min(bornTime, now) + pollTime - popEarlyMs; pollTime > 0 && until > now {
		p.deadline = until
	}
	return now - bornTime - pollTime
}

// recheck keeps the old topic and group after an error, because the answer needs their names.
func (r *popPoll) recheck() error {
	if err := r.p.checkRequest(0, r.maxNums); err != nil {
		return err
	}
	r.name, r.groupName = append(r.name[:0], r.topic.TopicName...), append(r.groupName[:0], r.group.GroupName...)
	config, group, err := r.p.readable(r.conn, r.name, r.groupName, r.queueID, nil)
	if err == nil {
		r.topic, r.group = config, group
	}
	return err
}

// readable refuses a topic, group or queue that may not be read. creator is nil for a request that only looks, and
// for one that was held, which must not bring back a deleted group.
func (p *Pop) readable(
	conn remoting.Conn, topicName, groupName []byte, queueID int32, creator *remoting.Exchange,
) (*topic.Config, *subscription.Config, error) {
	config := p.opts.Topics.Get(topicName)
	if config == nil {
		return nil, nil, remoting.Errorf(remoting.TopicNotExist, "topic[%s] not exist, apply first please! %s", topicName, faq)
	}
	if config.Perm&topic.PermRead == 0 {
		return nil, nil, remoting.Errorf(remoting.NoPermission, "the topic[%s] peeking message is forbidden", topicName)
	}
	if topic.Rule(topicName).NoPull && p.opts.Differences.Use(difference.SystemTopicsForTools) {
		return nil, nil, remoting.Errorf(remoting.NoPermission,
			"the topic[%s] holds undelivered messages and cannot be popped", topicName)
	}
	if queueID >= config.ReadQueueNums {
		return nil, nil, illegalQueue(conn, remoting.InvalidParameter, config, queueID)
	}
	group, err := p.enabledGroup(groupName, creator)
	return config, group, err
}

// enabledGroup refuses a group that may not consume.
func (p *Pop) enabledGroup(groupName []byte, creator *remoting.Exchange) (*subscription.Config, error) {
	group := findGroup(p.opts.Groups, groupName, creator)
	if group == nil {
		return nil, remoting.Errorf(remoting.SubscriptionGroupNotExist,
			"subscription group [%s] does not exist, %s", groupName, faq)
	}
	if !group.ConsumeEnable {
		return nil, remoting.Errorf(remoting.NoPermission, "subscription group no permission, %s", groupName)
	}
	return group, nil
}

func illegalQueue(conn remoting.Conn, code int32, config *topic.Config, queueID int32) error {
	return remoting.Errorf(code, "queueId[%d] is illegal, topic:[%s] topicConfig.readQueueNums:[%d] consumer:[/%s]",
		queueID, config.TopicName, config.ReadQueueNums, conn.RemoteAddr())
}
