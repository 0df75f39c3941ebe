package broker

import (
	"encoding/json"

	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/clock"
)

// timerAdmin returns the timer status processor, which is empty if timerWheelEnable is false.
func (b *Broker) timerAdmin() *processor.TimerAdmin {
	if !b.opts.Config.TimerWheelEnable {
		return &processor.TimerAdmin{}
	}
	return &processor.TimerAdmin{State: b.timerState, Topics: b.timerTopics, Resume: b.timerCheckpoint}
}

func (b *Broker) timerState() processor.TimerState {
	p := b.timer.Progress()
	return processor.TimerState{
		ReadMs: p.ReadMs, TakenIn: p.QueueOffset, Queued: p.Max, Pending: p.Pending, EnqueuedTPS: p.TakenIn, DueTPS: p.Due,
		Changes: p.Saves, ChangedAtMs: b.onWall(p.SavedAtMs),
	}
}

// onWall converts a time of the message clock; 0 means none.
func (b *Broker) onWall(ms int64) int64 {
	if ms == 0 {
		return 0
	}
	return ms + clock.WallOffsetMillis(b.opts.Clock)
}

func (b *Broker) timerTopics() map[string]processor.TimerTopic {
	topics := make(map[string]processor.TimerTopic)
	for name, p := range b.timer.PendingOf() {
		topics[name] = processor.TimerTopic{Count: p.Messages, ChangedAtMs: b.onWall(p.ChangedAtMs)}
	}
	return topics
}

func (b *Broker) delays() []processor.LevelProgress {
	offsets := b.schedule.Offsets()
	list := make([]processor.LevelProgress, len(offsets))
	for i, l := range offsets {
		list[i] = processor.LevelProgress{Level: int(l.Level), Delivered: l.Delivered, Max: l.Max}
	}
	return list
}

func (b *Broker) unflushed() int64 { return b.store.MaxCommitLogOffset() - b.store.FlushedOffset() }

// dispatchBehind returns the log bytes that consumers cannot read yet.
func (b *Broker) dispatchBehind() int64 {
	return max(0, b.store.MaxCommitLogOffset()-b.store.Published())
}

// configText returns the current configuration and its version for tools.
func (b *Broker) configText() (properties, version string) {
	properties = b.opts.Member.Reported(b.live.Get()).BrokerProperties()
	v, err := json.Marshal(b.topics.DataVersion())
	if err != nil {
		// A struct of three integers always marshals.
		return properties, "{}"
	}
	return properties, string(v)
}
