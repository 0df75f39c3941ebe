package broker

import (
	"github.com/wheelmq/wheelmq/broker/internal/consume/clientcheck"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/metrics"
	"github.com/wheelmq/wheelmq/store"
)

// historyFreeBytes is what the history leaves to the store on a disk that counts as full.
const historyFreeBytes = 256 << 20

func (b *Broker) assembleHistory() error {
	o := b.opts
	b.groupMeter = &groupMeter{
		brokerName: o.Config.BrokerName, store: b.store, groups: b.groups, clients: b.clients, offsets: b.offsets,
		locks: b.locks, pops: b.pops, pace: b.pace, lag: b.lagMeter(), closedToConsumers: b.closedToConsumers,
		ageAt: func(q *store.ConsumeQueue, offset int64) int64 { return b.ageAt(q, offset, q.Max(), b.NowMillis()) },
	}
	b.clientCheck = &clientcheck.Checker{
		BrokerName: o.Config.BrokerName, Store: b.store, Topics: b.topics, Groups: b.groups, Clients: b.clients, Offsets: b.offsets,
		Locks: b.locks, Pops: b.pops, WireClock: o.WireClock, Route: o.Route,
		PropertyFilter: func() bool { return b.Config().EnablePropertyFilter },
		ReadsSlaves:    func() bool { return b.Standby() || b.Config().SlaveReadEnable },
		Withholds:      func(group, topic string) bool { return b.pace.Status(group) != nil || b.closedToConsumers(topic) },
	}
	s := &sampler{
		sampleClients: b.clientCheck.Sample,
		store:         b.store, topics: b.topics, clients: b.clients, stats: b.stats, lateness: &b.lateness, meter: b.groupMeter,
		groups: b.Groups, lagTopics: b.LagTopics, delayed: b.delayed, left: b.cluster.left, standby: b.Standby, killed: b.killed.Load,
		clock: o.Clock, wireClock: o.WireClock, spans: o.Clock, marks: marks{topics: make(map[string]topicMark)},
	}
	if b.virtual != nil {
		s.spans = o.WireClock
	}
	s.outcomes = b.newOutcomeWatcher()
	b.sampler = s
	running := tasks.New(o.WireClock)
	start := func() {
		s.begin()
		running.Go(s.run)
	}
	stop := func() error {
		err := running.Close()
		if o.Memory == nil && b.topics.Len() <= topicsAtOnce { // a stop does not wait for more
			s.sampleElapsed()
		}
		return err
	}
	b.add(service{name: "history", start: start, close: stop, topics: s, groups: s, findings: b.sampledFindings})
	if o.Config.HistoryMaxSeries == 0 {
		return nil
	}
	opts := history.Options{MaxSeries: int(o.Config.HistoryMaxSeries), Log: o.Log.WithField("part", "history")}
	if o.Memory == nil {
		opts.Store, opts.Full = o.Config.StorePathRootDir, b.lacksRoomForHistory
	}
	s.recorder = history.Open(opts, b.NowMillis())
	b.closers = append(b.closers, s.recorder.Close)
	b.lateness.KeepTopics()
	return metrics.Register(o.Metrics, "history",
		metrics.Gauge("wheelmq_history_refused_series", "Topics and groups omitted from the metrics history by historyMaxSeries.", s.recorder.Refused),
		metrics.Flag("wheelmq_history_failing", "1 while the metrics history cannot be written.", s.recorder.Failing),
	)
}

func (b *Broker) lacksRoomForHistory() bool {
	space, err := b.store.LogSpace()
	return err == nil && space.Free < historyFreeBytes && b.store.Stats().DiskFull != ""
}

// History returns the recorder of the history, or nil if that is switched off.
func (b *Broker) History() *history.Recorder { return b.sampler.recorder }

// SampleHistory takes a sample at once, as if the last were spanMs old. It is for tests.
func (b *Broker) SampleHistory(spanMs int64) { b.sampler.sampleSpan(spanMs) }

// ReadHistory answers a query with this broker's part.
func (b *Broker) ReadHistory(q history.Query) (h history.History, err error) {
	var cause string
	switch {
	case b.History() == nil:
		h, cause = q.Empty(), history.CauseOff
	case q.Kind == history.Topic && !isUserTopic(q.Name, b.topics.SystemNames()), q.Kind == history.Group && b.groups.System(q.Name):
		h, cause = q.Empty(), history.CauseSystem
	default:
		h, cause, err = b.sampler.recorder.Read(q, b.NowMillis())
	}
	if cause != "" {
		h.Unrecorded = []history.Unrecorded{{Broker: b.opts.Config.BrokerName, Cause: cause}}
	}
	return h, err
}

// Stillness says for how long a group had consumed nothing at the last sample. It reads only memory.
func (b *Broker) Stillness(group string) history.Stillness {
	p := b.sampler.progressOf(group)
	return p.Stillness()
}

// standing describes a group as it is now, with the trend of the samples. They know nothing of a single topic.
func (b *Broker) standing(group, topic string) history.Standing {
	s, _ := b.judge(group, topic)
	return s
}

// judge is standing, and also returns what it has measured.
func (b *Broker) judge(group, topic string) (history.Standing, history.Reading) {
	var p history.Progress
	var knownMs int64
	topics := []string{topic}
	if topic == "" {
		topics = b.LagTopics(group)
		p, knownMs = b.sampler.progressOf(group), b.sampler.recorder.BehindSince(group)
	}
	reading := b.groupMeter.readGroup(group, topics, func(topicReading) {})
	return p.Standing(reading, b.NowMillis(), knownMs), reading
}
