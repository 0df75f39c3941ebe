package timer

import (
	"cmp"
	"hash/fnv"
	"strconv"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/firstdue"
	"github.com/wheelmq/wheelmq/internal/model/recordcrc"
	"github.com/wheelmq/wheelmq/message"
)

// maxRescheduled bounds the index to about 16 MB. Beyond it, a cancel searches for its message; see Finder.CancelRescheduled.
const maxRescheduled = 1 << 18

// rescheduled maps the hash of topic and UNIQ_KEY to the current second of a rescheduled message. Recalls and cancels
// by key need it, because they name the original due time. It is part of the checkpoint.
type rescheduled map[uint64]rescheduledTo

type rescheduledTo struct {
	second int64
	wall   bool
}

// A doubt is a reason why storing a cancel may not be enough for a recall. It has a row in the index, with its value as the hash
// and the last second in which an affected handle is valid. So it is saved and expires like a message, also in older releases.
type doubt uint64

const (
	doubtUnindexed doubt = iota // the index may lack a rescheduled message
	doubtDelivered              // a message was moved to an earlier time, so its handle may outlive it
	doubts
)

// rescheduledHash is stored in checkpoints and must not change.
func rescheduledHash(realTopic, key []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(realTopic) // never fails
	_, _ = h.Write([]byte{0})
	_, _ = h.Write(key)
	return h.Sum64()
}

// unlimitedDelayMs stands in for timerMaxDelaySec if there is no limit.
const unlimitedDelayMs = 366 * 86_400_000

// firstDueMs returns the original due time of a record's message, if that was rescheduled. Releases up to 0.5.0 did not record
// the time, so their records get an upper bound.
func (e *env) firstDueMs(v *message.View) (wallMs int64, ok bool) {
	if wallMs, ok = firstdue.Of(v.Properties); ok {
		return wallMs, true
	}
	sup, ok := message.SupersedesOf(v.Properties)
	if !ok || sup.OfLevel() || (sup.Generation == 0 && sup.Root == sup.LogOffset) {
		return 0, false
	}
	return e.latestHandleMs(v.StoreTimestamp), true
}

// latestHandleMs returns until when the handle of a message that was sent by a given time can be valid.
func (e *env) latestHandleMs(sentMs int64) int64 {
	return sentMs + cmp.Or(e.maxDelayMs.Load(), unlimitedDelayMs)
}

// keepFirstDue returns props, which were copied from v, with the original due time of the message. from is the time that the copy
// leaves, or nil if it stays there.
func (e *env) keepFirstDue(props []byte, v *message.View, from *message.Due) []byte {
	if _, has := firstdue.Of(props); has {
		return props
	}
	wallMs, ok := e.firstDueMs(v)
	if !ok && from != nil {
		wallMs, ok = from.OnWall(clock.WallOffsetMillis(e.clock)), true
	}
	if !ok {
		return props
	}
	return message.PropertyAppend(props, firstdue.Property, strconv.FormatInt(wallMs, 10))
}

// updateRescheduled applies a superseding record, or notes the second of a message that is not due at its original time.
func (e *env) updateRescheduled(v *message.View, p *timerRecord) {
	m := e.state.rescheduled
	removes := p.supersedes != nil && p.supersedes.Generation == 0
	if len(m) == 0 && removes {
		return
	}
	key, ok := message.PropertyGet(v.Properties, message.PropertyUniqKey)
	if !ok {
		return
	}
	hash := rescheduledHash(p.realTopic, key)
	if removes {
		delete(m, hash)
		return
	}
	firstMs, _ := e.firstDueMs(v)
	if p.due.OnWall(clock.WallOffsetMillis(e.clock)) < firstMs {
		e.state.raise(doubtDelivered, firstMs)
	}
	// The doubt begins early, because a recall does not wait for the enqueuer before it asks.
	if len(m) >= maxRescheduled-maxRescheduled/64 {
		e.state.raise(doubtUnindexed, firstMs)
	}
	overtaken := e.repeatCancel(hash, firstMs)
	if _, known := m[hash]; known || overtaken || len(m) < maxRescheduled {
		m[hash] = rescheduledTo{slotOf(p.due.Ms), p.due.Wall}
	}
}

// raise extends a doubt to a time on the wall clock.
func (s *state) raise(d doubt, untilMs int64) {
	if second := slotOf(untilMs); second > s.rescheduled[uint64(d)].second {
		s.rescheduled[uint64(d)] = rescheduledTo{second, true}
		s.doubtful[d].Store(second)
	}
}

// restoreRescheduled loads the index of a checkpoint. If an older release has filled it, it has no row for that doubt.
func (s *Service) restoreRescheduled(list rescheduledList) {
	s.state.rescheduled = list.index()
	for d := range doubts {
		s.state.doubtful[d].Store(s.state.rescheduled[uint64(d)].second)
	}
	if len(list) >= maxRescheduled && s.state.doubtful[doubtUnindexed].Load() == 0 {
		s.state.raise(doubtUnindexed, s.latestHandleMs(clock.WallMillis(s.clock)))
	}
}

// doubts reports whether a doubt holds. It needs no lock.
func (e *env) doubts(d doubt) bool {
	second := e.state.doubtful[d].Load()
	return second > 0 && second >= slotOf(clock.WallMillis(e.clock))
}

// expireRescheduled drops the messages whose second is done.
func (s *state) expireRescheduled() {
	for hash, to := range s.rescheduled {
		if to.second < s.timelines.of(to.wall).wheel.LowWatermark() {
			delete(s.rescheduled, hash)
		}
	}
	if len(s.rescheduled) == 0 {
		s.rescheduled = make(rescheduled) // a map never shrinks
	}
}

// leadsTo reports whether the message of cancel p was rescheduled to the given second.
func (m rescheduled) leadsTo(p *timerRecord, second int64, wall bool) bool {
	to, ok := m[rescheduledHash(p.realTopic, p.cancels)]
	return ok && to == rescheduledTo{second, wall}
}

// recentCancels has the latest cancels by key, by their rescheduledHash. A newer one replaces an older one. It takes 256 KiB.
type recentCancels [recentRecalls]struct {
	hash      uint64
	logOffset int64
}

func (e *env) noteCancel(p *timerRecord, logOffset int64) {
	if e.state.recent == nil {
		e.state.recent = new(recentCancels)
	}
	hash := rescheduledHash(p.realTopic, p.cancels)
	slot := &e.state.recent[hash%recentRecalls]
	slot.hash, slot.logOffset = hash, logOffset
}

// repeatCancel reports whether a cancel has just missed a message, and stores that cancel again. A cancel that precedes the
// rescheduled record in the queue finds no row in the index. That happens if it was not yet published when the change looked for
// cancels, or if the message was in transit from another broker group.
func (e *env) repeatCancel(hash uint64, firstMs int64) (missed bool) {
	if e.state.recent == nil || e.state.recent[hash%recentRecalls].hash != hash {
		return false
	}
	offset := e.state.recent[hash%recentRecalls].logOffset
	if offset < e.store.MinCommitLogOffset() {
		return false
	}
	err := e.records.withProperties(offset, 0, nil, func(v *message.View) error {
		// An application may send a recalled message again, with its ID and another time.
		p, _ := parseRecord(v, e.records.precisionMs)
		missed = p.targets(slotOf(firstMs), e.records.precisionMs)
		if !missed || e.following.Load() || e.opts.Appender == nil {
			return nil // a replica or a reader of a stopped store finds the repetition in the log
		}
		rec := v.RecordFor(message.TopicTimer, 0, message.PropertyRemove(nil, v.Properties, recordcrc.Property))
		_, _, err := e.opts.Appender.Put(&rec, appender.FromScheduler, nil)
		return err
	})
	if err != nil {
		e.log.WithError(err).WithField("commitLogOffset", offset).
			Error("cannot repeat a recall that has overtaken its rescheduled message; the message may be delivered")
	}
	return missed
}
