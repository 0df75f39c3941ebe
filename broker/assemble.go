package broker

import (
	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/assignment"
	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/forward"
	"github.com/wheelmq/wheelmq/broker/lock"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/broker/schedule"
	"github.com/wheelmq/wheelmq/broker/statictopic"
	"github.com/wheelmq/wheelmq/broker/stats"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/broker/transaction"
	"github.com/wheelmq/wheelmq/remoting"
	"slices"
)

// assemble creates the services in dependency order, and the router last.
func (b *Broker) assemble() error {
	tables := b.tables()
	b.onPromote(b.clampDeletions)                               // before anything is appended
	b.onPromote(func() error { return b.syncClient.Promote() }) // first: due messages need its topics
	for _, step := range []struct {
		what string
		do   func() error
	}{
		{"reading topics, groups and offsets", func() error { return b.assembleTables(tables) }},
		{"", b.assembleDeletions},
		{"", b.assembleServing},
		{"reading delayed messages", func() error { return b.assembleDelays(tables) }},
		{"", b.assembleJobs},
		{"", b.assembleSeeding},
		{"reading the commit log for delivered messages", b.scan.Run},
		{"", b.assembleSync},
		{"", b.assembleWatchdog},
		{"", b.watchStore},
		{"", b.assembleScrub},
		{"", b.forgetCut},
	} {
		b.step(step.what)
		if err := step.do(); err != nil {
			return err
		}
	}
	// Timers need the topics that earlier steps adopt, and jobs need all services.
	b.onPromote(b.timer.Promote)
	b.onPromote(b.jobs.Promote)
	b.assembleInFlight()
	routes := b.opts.Member.Guard(b.routes())
	b.static = statictopic.New(statictopic.Options{
		BrokerName: b.opts.Config.BrokerName, Topics: b.topics, Local: b.Call, Route: b.opts.Route, Dialer: b.opts.Dialer,
		Differences: b.opts.Differences, Delayed: b.delayed, WireClock: b.opts.WireClock, Log: b.opts.Log,
	})
	forwarder := forward.New(b.opts.Member, b.opts.Dialer, b.opts.Differences)
	b.closers = append(b.closers, forwarder.Close)
	before := append(slices.Clone(b.opts.Before), b.noticeNamespace)
	b.router = remoting.NewRouter(forwarder.Wrap(b.static.Wrap(routes)), remoting.RouterOptions{Before: before, Log: b.opts.Log})
	b.localRouter = remoting.NewRouter(routes, remoting.RouterOptions{Log: b.opts.Log})
	b.live.Check(b.checkChange)
	b.live.Follow(b.follow)
	return nil
}

// step reports start-up progress.
func (b *Broker) step(what string) {
	if what != "" && b.opts.OnStep != nil {
		b.opts.OnStep(what)
	}
}

// assembleTables creates the tables of topics, groups, clients and offsets.
func (b *Broker) assembleTables(tables persist.Dir) (err error) {
	o, c := b.opts, b.opts.Config
	if b.topics, err = topic.New(topic.Options{
		Clock: o.Clock, Log: o.Log, Differences: o.Differences, Config: tables, Cluster: c.BrokerClusterName,
		Broker: c.BrokerName, AutoCreate: c.AutoCreateTopicEnable, DefaultQueueNums: int32(c.DefaultTopicQueueNums),
		ScheduleQueues: int32(b.levels.Capacity()), TraceTopicEnable: c.TraceTopicEnable, TraceTopic: c.MsgTraceTopicName,
		ClusterTopicEnable: c.ClusterTopicEnable, BrokerTopicEnable: c.BrokerTopicEnable, CommitLog: b.store,
	}); err != nil {
		return err
	}
	if b.groups, err = subscription.New(subscription.Options{
		Clock: o.Clock, Log: o.Log, Config: tables, AutoCreate: c.AutoCreateSubscriptionGroup,
	}); err != nil {
		return err
	}
	if b.clients, err = client.New(client.Options{
		WireClock: o.WireClock, Log: o.Log, ExpireMs: c.ChannelExpiredTimeout, Config: tables,
		Differences: o.Differences, Metrics: o.Metrics, Health: o.Health,
	}); err != nil {
		return err
	}
	b.modes = assignment.NewModes(assignment.ModesOptions{
		Config: tables, Log: o.Log, Default: c.DefaultMessageRequestMode, DefaultShare: int32(c.DefaultPopShareQueueNum),
	})
	b.offsets, err = offset.New(offset.Options{
		WireClock: o.WireClock, Clock: o.Clock, Log: o.Log, Config: tables, FlushMs: c.FlushConsumerOffsetInterval,
		End: b.queueEnd, Before: b.savePops, Online: b.subscribed, Own: transaction.Group, Rewound: o.Rewound,
		LogEnd: b.store.MaxCommitLogOffset, Differences: o.Differences, Metrics: o.Metrics, Health: o.Health,
	})
	return err
}

// assembleServing creates long polling, statistics and queue locks.
func (b *Broker) assembleServing() (err error) {
	o := b.opts
	if b.polls, err = longpoll.New(longpoll.Options{
		WireClock: o.WireClock, Records: uncheckedRecords{b.store}, Log: o.Log, Metrics: o.Metrics, Health: o.Health,
		MaxPops: int(o.Config.MaxPopPollingSize), MaxPopsPerQueue: int(o.Config.PopPollingSize),
	}); err != nil {
		return err
	}
	if b.stats, err = stats.New(stats.Options{WireClock: o.WireClock, Cluster: o.Config.BrokerClusterName, Metrics: o.Metrics}); err != nil {
		return err
	}
	if b.rpc, err = stats.NewRPC(o.WireClock, o.Metrics); err != nil {
		return err
	}
	if err := b.verdicts.Register(o.Metrics); err != nil {
		return err
	}
	b.locks = lock.NewTable(o.WireClock)
	return b.locks.Register(o.Metrics)
}

// watchStore registers the store's health checks and metrics.
func (b *Broker) watchStore() error {
	b.opts.Health.RegisterServing("store", b.checkStore)
	b.opts.Health.Register("tables", b.checkTables)
	if err := b.watchIndex(); err != nil {
		return err
	}
	if err := b.registerMetrics(); err != nil {
		return err
	}
	return b.registerStoreMetrics(b.opts.Metrics)
}

// assembleDelays creates the appender, its hooks and the four services that run on package due.
func (b *Broker) assembleDelays(tables persist.Dir) (err error) {
	o, c := b.opts, b.opts.Config
	b.timers = timer.NewAdmission(timer.AdmissionOptions{
		Enabled: c.TimerWheelEnable, MaxDelayMs: c.TimerMaxDelaySec * 1000, PrecisionMs: c.TimerPrecisionMs,
		CongestNum: c.TimerCongestNumEachSlot, StartDeliverTime: c.StartDeliverTimeEnable, Virtual: b.virtual != nil,
		Clock: o.Clock, Differences: o.Differences, CountAt: func(outMs int64) int64 { return b.timer.CountAt(outMs) }, OutOf: b.timerOut,
		Soon: func(now int64) { b.timer.Soon(now) }, MaxNames: c.TimerMaxNames, Log: o.Log,
		NameFits: func(topic, key string, limit int64) bool { return b.timer.NameFits(topic, key, limit) },
	})
	delay := schedule.NewHook(schedule.HookOptions{
		Levels: b.levels, Enabled: c.ScheduleMessageEnable, Clock: o.Clock, AnyTime: b.timers, Differences: o.Differences,
	})
	prepare := b.admitTransactions(delay)
	b.appender = appender.New(b.store, b.noticeStartDeliverTime, prepare.Hook(), delay)
	if b.park, err = park.New(park.Options{
		Appender: b.appender, Log: o.Log, Metrics: o.Metrics, Health: o.Health, Differences: o.Differences,
		QueueLength: b.parked, Records: b.store, Table: tables, QueueFor: b.topics.QueueFor,
		LogEnd: b.store.MaxCommitLogOffset, Standby: o.Standby,
	}); err != nil {
		return err
	}
	if err := b.assembleSchedule(tables); err != nil {
		return err
	}
	b.timer, err = timer.New(timer.Options{
		Enabled: c.TimerWheelEnable, PrecisionMs: c.TimerPrecisionMs, MaxDelayMs: c.TimerMaxDelaySec * 1000,
		Clock: o.Clock, WireClock: o.WireClock, Store: b.store, FS: b.store.FS(),
		Appender: b.appender, Park: b.park, Topics: b.topics, Log: o.Log.WithField("part", "timer"), Metrics: o.Metrics,
		Health: o.Health, Differences: o.Differences, Stall: b.stall(), Counted: b.countDelivered, InOrder: b.virtual != nil, First: b.settleLevels,
		OverdueMs: c.DelayOverdueThreshold, Hangs: b.hangs(serviceTimers), Lateness: &b.lateness, Scan: &b.scan,
		Standby: o.Standby,
	})
	if err != nil {
		return err
	}
	b.step("reading the pop journal")
	if err := b.assemblePop(); err != nil {
		return err
	}
	return b.assembleTransactions(prepare)
}

func (b *Broker) assembleSchedule(tables persist.Dir) (err error) {
	o, c := b.opts, b.opts.Config
	window := 0
	if c.EnableScheduleAsyncDeliver {
		window = int(c.ScheduleAsyncDeliverMaxPendingLimit)
	}
	b.schedule, err = schedule.New(schedule.Options{
		Levels: b.levels, Enabled: c.ScheduleMessageEnable, Clock: o.Clock, WireClock: o.WireClock, Store: b.store, Appender: b.appender,
		SaveMs: c.FlushDelayOffsetInterval, Window: window, ResendsToBlocked: int(c.ScheduleAsyncDeliverMaxResendNum2Blocked),
		Park: b.park, Topics: b.topics, Scan: &b.scan, Config: tables, Log: o.Log.WithField("part", "schedule"),
		Metrics: o.Metrics, Health: o.Health, Differences: o.Differences, Stall: b.stall(), Counted: b.countLevel, InOrder: b.virtual != nil,
		OverdueMs: c.DelayOverdueThreshold, Hangs: b.hangs(serviceSchedule), Lateness: &b.lateness, Standby: o.Standby,
	})
	return err
}
