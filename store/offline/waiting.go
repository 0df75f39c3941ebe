package offline

import (
	"errors"
	"io/fs"
	"math"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/timer/rocketmq"
)

// Names used by RocketMQ's services.
const (
	transGroup   = "CID_RMQ_SYS_TRANS"
	reviveGroup  = "CID_RMQ_SYS_REVIVE_GROUP"
	revivePrefix = message.PrefixSystem + "REVIVE_LOG_"
)

// Waiting counts the unfinished work stored in RocketMQ's formats.
type Waiting struct {
	// Timers counts RocketMQ's undelivered timer messages, and FirstTimer is their earliest due time in ms. WheelMQ's
	// own timers are not included.
	Timers     int64 `json:"timers"`
	FirstTimer int64 `json:"firstTimer,omitempty"`
	// Halves are transactional messages that were neither committed nor rolled back.
	Halves int64 `json:"halfTransactions"`
	// Pops are records about messages that pop consumers may not have acknowledged.
	Pops int64 `json:"popRecords"`
}

// Waiting counts the unfinished work.
func (d *Dir) Waiting() (w Waiting, err error) {
	defer pagefault.Arm().Catch(&err)
	if err := d.openQueues(holdsWaiting); err != nil {
		return w, err
	}
	var offsets consumerTable
	// Inspect reports an unreadable table. Here it only raises the counts, which is safe.
	_ = d.readOffsets(&offsets)
	if err := d.countTimers(&w); err != nil {
		return w, err
	}
	if err := d.countHalves(&w, &offsets); err != nil {
		return w, err
	}
	for _, q := range d.queues {
		if strings.HasPrefix(q.topic, revivePrefix) {
			w.Pops += max(0, q.max-max(q.min, offsets.committed(q.topic, reviveGroup, q.id)))
		}
	}
	return w, nil
}

// holdsWaiting reports whether Waiting reads a topic.
func holdsWaiting(topic string) bool {
	switch topic {
	case message.TopicTimer, message.TopicTransHalf, message.TopicTransOpHalf:
		return true
	}
	return strings.HasPrefix(topic, revivePrefix)
}

// countTimers counts the timer records whose slot RocketMQ has not read yet. A rolled timer counts once, and
// cancellations do not count.
func (d *Dir) countTimers(w *Waiting) error {
	q := d.queue(message.TopicTimer, 0)
	if q == nil {
		return nil
	}
	from, read, theirs, err := d.timersFrom(q)
	if err != nil || !theirs {
		return err
	}
	eachPending := func(visit func(key []byte, isRolled bool)) error {
		return d.eachRecord(q, from, func(v *message.View) {
			_, own := message.DueOf(v.Properties)
			_, cancel := message.PropertyGet(v.Properties, message.PropertyTimerDelUniqKey)
			at, ok := message.TimerOutOf(v.Properties)
			if own || cancel || !ok || at < read {
				return
			}
			if w.FirstTimer == 0 || at < w.FirstTimer {
				w.FirstTimer = at
			}
			key, _ := message.PropertyGet(v.Properties, message.PropertyUniqKey)
			_, byWheel := message.PropertyGet(v.Properties, message.PropertyTimerRollTimes)
			_, byRocksDB := message.PropertyGet(v.Properties, message.PropertyTimerRollLabel)
			visit(key, key != nil && (byWheel || byRocksDB))
		})
	}
	// Only the keys of rolled timers take memory. A second pass takes their first records off.
	rolled := make(map[string]bool)
	err = eachPending(func(key []byte, isRolled bool) {
		if isRolled {
			rolled[string(key)] = true
		} else {
			w.Timers++
		}
	})
	if err != nil || len(rolled) == 0 {
		return err
	}
	w.Timers += int64(len(rolled))
	return eachPending(func(key []byte, isRolled bool) {
		if !isRolled && rolled[string(key)] {
			w.Timers--
		}
	})
}

// timersFrom returns the queue offset and slot time from which timers are pending in RocketMQ's wheel. theirs is
// false if RocketMQ does not own the timers.
func (d *Dir) timersFrom(q *queue) (from, read int64, theirs bool, err error) {
	from, read = q.min, math.MinInt64
	c, ok, err := rocketmq.ReadCheckpoint(d.fs)
	if err != nil {
		return 0, 0, false, err
	}
	if ok {
		read = c.ReadMs
	} else if _, err := d.fs.ReadFile(rocketmq.CheckpointFile); errors.Is(err, fs.ErrNotExist) {
		if _, err := store.ReadMeta(d.fs); err == nil {
			return 0, 0, false, nil
		}
	}
	if ok && c.LogPos == 0 {
		// No dequeued timer is still pending.
		from = min(max(from, c.QueueOffset), q.max)
	}
	own, err := rocketmq.Blocked(d.fs)
	return from, read, !own, err
}

// countHalves counts the half messages after the committed offset that no op record lists.
func (d *Dir) countHalves(w *Waiting, offsets *consumerTable) error {
	halves, ops := d.queue(message.TopicTransHalf, 0), d.queue(message.TopicTransOpHalf, 0)
	if halves == nil {
		return nil
	}
	from := max(halves.min, offsets.committed(halves.topic, transGroup, 0))
	done := make(map[int64]bool)
	if ops != nil {
		err := d.eachRecord(ops, max(ops.min, offsets.committed(ops.topic, transGroup, 0)), func(v *message.View) {
			for item := range strings.SplitSeq(string(v.Body), ",") {
				if n, err := strconv.ParseInt(item, 10, 64); err == nil && n >= from && n < halves.max {
					done[n] = true
				}
			}
		})
		if err != nil {
			return err
		}
	}
	w.Halves = max(0, halves.max-from-int64(len(done)))
	return nil
}

// eachRecord visits a queue's readable records from an offset on.
func (d *Dir) eachRecord(q *queue, from int64, visit func(*message.View)) error {
	var failed error
	err := q.each(from, func(_ int64, u store.Unit) bool {
		b, err := d.bytesAt(u.CommitLogOffset)
		if err != nil {
			failed = err
			return false
		}
		if v, err := message.Parse(b); err == nil && v.CommitLogOffset == u.CommitLogOffset {
			visit(&v)
		}
		return true
	})
	return errors.Join(err, failed)
}
