package broker

import (
	"context"
	"sync"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/metrics"
)

const (
	// A pause of the sampler is samplePauseFactor times as long as its work, within history.SampleMs and maxSamplePauseMs.
	samplePauseFactor = 200
	maxSamplePauseMs  = 300_000
	// topicsAtOnce bounds the topics whose files a sample reads, to estimate their size.
	topicsAtOnce = 1000
	// historyFreeBytes is what the history leaves to the store on a disk that counts as full.
	historyFreeBytes = 256 << 20
)

// A sampler follows the progress of the groups, and feeds the history.
type sampler struct {
	*Broker
	recorder *history.Recorder // nil without a history
	spans    clock.Clock       // measures the time between samples

	sampling        sync.Mutex // one sample at a time; guards the fields below
	marks           marks
	sampledMs       int64 // on spans
	pauseMs, tookMs int64

	mu       sync.Mutex // guards progress and its values; a sample replaces marks under both locks
	progress map[string]*history.Progress
}

func (b *Broker) assembleHistory() error {
	o := b.opts
	s := &sampler{Broker: b, spans: o.Clock, marks: marks{topics: make(map[string]topicMark)}}
	if b.virtual != nil {
		s.spans = o.WireClock
	}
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
	b.add(service{name: "history", start: start, close: stop, topics: s, groups: s, findings: b.obstacleFindings})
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
		metrics.Gauge("wheelmq_history_refused_series", "Topics and groups that have no history because of historyMaxSeries.", s.recorder.Refused),
		metrics.Flag("wheelmq_history_failing", "1 while the history cannot be written.", s.recorder.Failing),
	)
}

func (b *Broker) lacksRoomForHistory() bool {
	space, err := b.store.LogSpace()
	return err == nil && space.Free < historyFreeBytes && b.store.Stats().DiskFull != ""
}

// begin notes where the topics end, so that the first sample counts only what arrives from now on.
func (s *sampler) begin() {
	s.sampling.Lock()
	defer s.sampling.Unlock()
	s.sampledMs, s.pauseMs = s.spans.NowMillis(), history.SampleMs
	for _, name := range s.countedTopics() {
		end, _ := s.extent(name)
		s.marks.topics[name] = topicMark{end: end}
	}
}

func (s *sampler) run(ctx context.Context) {
	for pauseMs := history.SampleMs; tasks.Sleep(ctx, s.opts.WireClock, pauseMs) == nil; {
		pauseMs = s.sampleElapsed()
	}
}

// sampleElapsed takes a sample of the time since the last, and returns the pause before the next.
func (s *sampler) sampleElapsed() (pauseMs int64) {
	s.sampling.Lock()
	defer s.sampling.Unlock()
	began := s.spans.NowMillis()
	// The time in which the process was frozen stays a gap.
	s.sample(min(began-s.sampledMs, 2*s.pauseMs+s.tookMs))
	took := s.spans.NowMillis() - began
	// One slow sample, such as the first on a cold store, does not count.
	s.pauseMs = min(max(history.SampleMs, samplePauseFactor*min(took, s.tookMs)), maxSamplePauseMs)
	s.tookMs = took
	return s.pauseMs
}

// DeleteTopic implements processor.TopicRows.
func (s *sampler) DeleteTopic(topic string) {
	s.recorder.Forget(history.Key{Kind: history.Topic, Name: topic})
}

// DeleteGroup implements processor.GroupRows.
func (s *sampler) DeleteGroup(group string) {
	s.recorder.Forget(history.Key{Kind: history.Group, Name: group})
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.progress, group)
}

// progressOf returns a copy of what the samples have seen of a group.
func (s *sampler) progressOf(group string) (p history.Progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known := s.progress[group]; known != nil {
		p = *known
	}
	return p
}

// lastMarks returns those of the last sample, which nothing changes.
func (s *sampler) lastMarks() marks {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.marks
}

// History returns the recorder of the history, or nil if that is switched off.
func (b *Broker) History() *history.Recorder { return b.sampler.recorder }

// SampleHistory takes a sample at once, as if the last were spanMs old. It is for tests.
func (b *Broker) SampleHistory(spanMs int64) {
	b.sampler.sampling.Lock()
	defer b.sampler.sampling.Unlock()
	b.sampler.sample(spanMs)
}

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
	reading := b.readGroup(group, topics, func(topicReading) {})
	return p.Standing(reading, b.NowMillis(), knownMs), reading
}
