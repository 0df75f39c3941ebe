package timer

import (
	"strings"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/message"
)

const (
	// rollWindowMs is the delay from which RocketMQ's wheel relies on the master to store a message again. The first
	// roll is due after half of it at the earliest.
	rollWindowMs = 2 * 86_400_000
	// slaveGoneMs is how long a RocketMQ slave counts as present. It asks every three seconds.
	slaveGoneMs = 15_000
)

// rocketMQSlave is what the service knows about a RocketMQ slave, which sees only RocketMQ's part of the records.
type rocketMQSlave struct {
	until  int64  // it counts as present until this time
	logged string // the last warning
}

// NoteRocketMQSlave records that a RocketMQ slave follows. The log and the health check then name the timers that it
// would not honour as a master.
func (s *Service) NoteRocketMQSlave() {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	now := s.clock.NowMillis()
	s.slave.until = now + slaveGoneMs
	if warning := s.slaveWarning(now); warning != "" && warning != s.slave.logged {
		s.slave.logged = warning
		s.log.Warn(warning)
	}
}

// slaveWarning says what the promotion of a RocketMQ slave would break, or returns "".
func (s *Service) slaveWarning(now int64) string {
	if now >= s.slave.until || s.state.topics.Total() <= 0 {
		return ""
	}
	var harm []string
	if s.mayNeedRolls(now) {
		harm = append(harm, "lose timer messages that were sent two days or more ahead, or are older than its log")
	}
	if s.names.count() > 0 {
		harm = append(harm, "end recurring messages and deliver replaced ones")
	}
	if len(s.state.rescheduled) > 0 {
		harm = append(harm, "deliver moved messages at their former times too")
	}
	if offset := clock.WallMillis(s.clock) - now; max(offset, -offset) > rocketMQPrecisionMs {
		harm = append(harm, "deliver relative delays early or late, because the wall clock was stepped")
	}
	if harm == nil {
		return ""
	}
	return "if the RocketMQ slave is promoted, it will " + strings.Join(harm, "; ") + ". Replace it with a WheelMQ slave"
}

// mayNeedRolls errs towards true, because the timer files do not say when a message was sent.
func (s *Service) mayNeedRolls(now int64) bool {
	old := true
	if q := s.records.queue(); q != nil && q.Min() == 0 {
		firstMs, _ := s.store.StoreTimestamp(q, 0)
		old = now-clock.FromWall(s.clock, firstMs) >= rollWindowMs/2
	}
	for _, tl := range s.state.timelines {
		if beyond := tl.wheel.Browse(max((tl.now(now)+rollWindowMs)/1000, tl.wheel.LowWatermark()), never); beyond != nil {
			beyond.Close()
			return true
		}
		if old && tl.wheel.Stats().Far > 0 {
			return true
		}
	}
	return false
}

// cancelForRocketMQ makes a superseding record without a message a cancel for RocketMQ too, which would deliver it
// otherwise. If the record has the UNIQ_KEY of the removed message, RocketMQ removes that as well.
func cancelForRocketMQ(rec *message.Record) *message.Record {
	key := message.PropertyValue(rec.Properties, message.PropertyUniqKey)
	if len(key) == 0 {
		key = []byte("none")
	}
	props := message.PropertyAppend(rec.Properties, message.PropertyTimerDelUniqKey, key)
	if len(props) <= message.MaxPropertiesLength {
		rec.Properties = props
	}
	return rec
}
