package broker

import (
	"encoding/json"
	"fmt"
	"math"
	"time"

	"github.com/wheelmq/wheelmq/broker/slavesync"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/notice"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
	wheel "github.com/wheelmq/wheelmq/store/timer"
)

func (b *Broker) assembleTimers() (err error) {
	o, c := b.opts, b.opts.Config
	b.timer, err = timer.New(timer.Options{
		Enabled: c.TimerWheelEnable, PrecisionMs: c.TimerPrecisionMs, MaxDelayMs: c.TimerMaxDelaySec * 1000,
		Clock: o.Clock, WireClock: o.WireClock, Store: b.store, FS: b.store.FS(),
		Appender: b.appender, Park: b.park, Topics: b.topics, Log: o.Log.WithField("part", "timer"), Metrics: o.Metrics,
		Health: o.Health, Differences: o.Differences, Stall: b.stall(), Counted: b.countDelivered, InOrder: b.virtual != nil, First: b.settleLevels,
		OverdueMs: c.DelayOverdueThreshold, Hangs: b.hangs("timers"), Lateness: &b.lateness, Scan: &b.scan,
		Standby: o.Standby, Shared: b.mayShare, CacheBytes: b.cacheBytes(),
	})
	b.add(service{
		name: "timers", start: b.timer.Start, close: b.timer.Close, save: b.timer.Save, promote: b.timer.Promote,
		holds: held{stagePending: func(s *remoting.DrainStatus) { s.Pending += b.timer.Held() }},
		hears: message.TopicTimer, arrived: b.timer.Arrived, settle: b.timer.Settle,
		pin:    b.oldestOfTimers,
		delays: b.timer, recheck: b.timer.Recheck, follow: b.followTimers,
		parts: []slavesync.Part{{
			Name: "timers", Progress: true, Drifts: true, Code: remoting.GetTimerCheckPoint,
			Export: func() ([]byte, error) { return json.Marshal(b.timer.Position()) },
			Import: b.importTimers(timer.DecodePosition), ImportRocketMQ: b.importTimers(timer.RocketMQPosition),
		}},
	})
	if err != nil {
		return err
	}
	b.finder = timer.NewFinder(b.timer)
	b.add(service{name: "finder", start: b.finder.Start, close: b.finder.Close})
	return nil
}

var pinnedByTimers = fmt.Sprintf(
	"a timer message until its due time within %d hours, even if it is cancelled, or a due one that its topic rejects", wheel.NearHours)

func (b *Broker) oldestOfTimers() (store.Pin, bool) {
	at, pinned := b.timer.Pinned()
	return store.Pin{CommitLogOffset: at, What: pinnedByTimers, LastsMs: wheel.NearHours * time.Hour.Milliseconds()}, pinned
}

func (b *Broker) timerPinLasts(pin store.Pin, below int64) (ms int64, known bool) {
	if pin.What != pinnedByTimers {
		return 0, false
	}
	return b.timer.PinLasts(below)
}

func (b *Broker) followTimers(_, c *config.Config) {
	b.timers.Limit(timer.Limits{
		MaxDelayMs: maxDelayMs(c), CongestNum: c.TimerCongestNumEachSlot, StartDeliverTime: c.StartDeliverTimeEnable,
	})
	if c.StartDeliverTimeEnable {
		b.opts.Notices.Withdraw(notice.StartDeliverTime)
	}
	b.timer.LimitDelay(maxDelayMs(c))
}

// importTimers returns the function that passes a master's position to the timers.
func (b *Broker) importTimers(decode func([]byte) (timer.Position, error)) func([]byte) error {
	return func(body []byte) error {
		p, err := decode(body)
		if err == nil {
			b.timer.Follow(p)
		}
		return err
	}
}

// timerCheckpoint returns where a RocketMQ slave resumes the timers if it is promoted.
func (b *Broker) timerCheckpoint() (readMs, queueOffset int64, err error) {
	if connected := b.store.Replicated() != math.MaxInt64; connected {
		b.timer.NoteRocketMQSlave()
	}
	p := b.timer.Position()
	return min(p.DelayMs, p.AbsoluteMs), p.QueueOffset, b.syncServer.AwaitReplicas()
}

// mayShare reports whether another broker group may have a topic. That is unknown until the cluster is assembled.
func (b *Broker) mayShare(topicName string) bool {
	c := &b.cluster
	return c.members == nil || len(c.members.Of(topicName)) > 0 || !c.peers.Alone(topicName)
}
