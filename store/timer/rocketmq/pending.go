package rocketmq

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store/region"
)

type (
	// Source is the store that the timer files belong to.
	Source interface {
		// TimerUnits returns the bounds [min, max) of the timer queue.
		TimerUnits() (min, max int64)
		// TimerUnit locates the record at a queue offset.
		TimerUnit(queueOffset int64) (Reference, error)
		// Properties calls use with a record's properties and returns its error.
		Properties(r Reference, use func(properties []byte) error) error
	}
	// Reference locates a message or cancel of the timer topic.
	Reference struct {
		CommitLogOffset int64 // bytes
		Size            int32 // bytes
	}
)

// PendingTimers are the timers that RocketMQ left undelivered in a store.
type PendingTimers struct {
	tree   region.FS
	src    Source
	check  Checkpoint
	files  []logFile
	resume int64
	// extra are the records that the checkpoint does not cover or that were enqueued again after a crash. They are
	// pending unless a unit says otherwise.
	extra []Reference
	// damage is why the timer log is unusable, or nil.
	damage error
}

// Find locates the pending timers without writing. ok is false if the store has no RocketMQ timer checkpoint.
func Find(tree region.FS, src Source) (p *PendingTimers, ok bool, err error) {
	p = &PendingTimers{tree: tree, src: src}
	if p.check, ok, err = ReadCheckpoint(tree); err != nil || !ok {
		return nil, false, err
	}
	from, to := src.TimerUnits()
	p.resume = min(max(min(p.check.QueueOffset, p.check.MasterOffset), from), to)
	if p.files, err = logFiles(tree); errors.Is(err, errDamagedLog) {
		p.damage = err
		return p, true, nil
	}
	if err != nil {
		return nil, false, err
	}
	if err := p.scan(); err != nil {
		return nil, false, err
	}
	return p, true, nil
}

// Resume returns the first timer queue offset that RocketMQ never enqueued. Each covers the offsets before it.
func (p *PendingTimers) Resume() int64 { return p.resume }

// Damage returns why the queue is read instead of the timer log, or nil.
func (p *PendingTimers) Damage() error { return p.damage }

// scan finds the end of the timer log and its out-of-order units.
func (p *PendingTimers) scan() error {
	last, again := int64(-1), []Reference(nil)
	end, err := eachUnit(p.tree, p.files, func(u unit) error {
		if u.logOffset > last {
			last = u.logOffset
		} else if u.slotMs >= p.check.ReadMs {
			again = append(again, u.reference())
		}
		return nil
	})
	if err != nil {
		return err
	}
	if end < p.check.LogPos {
		p.damage = fmt.Errorf("%w: it ends at %d, %d bytes were durable", errDamagedLog, end, p.check.LogPos)
		return nil
	}
	// The log may be ahead of the checkpoint. Records in between that were already due have no unit, and it is
	// unknown whether they were delivered.
	_, to := p.src.TimerUnits()
	var queued []Reference
	for ; p.resume < to; p.resume++ {
		r, err := p.src.TimerUnit(p.resume)
		if err != nil {
			return fmt.Errorf("rocketmq: unit %d of the timer queue: %w", p.resume, err)
		}
		if r.CommitLogOffset > last {
			break
		}
		queued = append(queued, r)
	}
	// A damaged unit may give a record another size. The offset identifies the record, and the queue's size counts.
	all := append(queued, again...)
	slices.SortStableFunc(all, func(a, b Reference) int { return cmp.Compare(a.CommitLogOffset, b.CommitLogOffset) })
	p.extra = slices.CompactFunc(all, func(a, b Reference) bool { return a.CommitLogOffset == b.CommitLogOffset })
	return nil
}

func (u *unit) reference() Reference { return Reference{u.logOffset, u.recordSize} }

// Each visits every pending record before Resume once, in timer log order.
func (p *PendingTimers) Each(visit func(Reference) error) error {
	if p.damage != nil {
		return p.eachInQueue(visit)
	}
	last, has := int64(-1), make([]bool, len(p.extra))
	_, err := eachUnit(p.tree, p.files, func(u unit) error {
		if u.logOffset <= last {
			return nil
		}
		last = u.logOffset
		if i, found := slices.BinarySearchFunc(p.extra, last, func(r Reference, at int64) int {
			return cmp.Compare(r.CommitLogOffset, at)
		}); found {
			has[i] = true
		}
		if u.slotMs < p.check.ReadMs {
			return nil
		}
		return visit(u.reference())
	})
	for i, r := range p.extra {
		if err == nil && !has[i] {
			err = visit(r)
		}
	}
	return err
}

// eachInQueue visits the records before Resume whose TIMER_OUT_MS is in an unread slot. A rolled timer is in the
// queue several times; the last copy counts.
func (p *PendingTimers) eachInQueue(visit func(Reference) error) error {
	rolls := make(map[string]int64) // roll count by topic and key
	err := p.eachRecord(func(_ Reference, props []byte) error {
		if n, key := rolled(props); n > 0 {
			rolls[key] = max(rolls[key], n)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return p.eachRecord(func(r Reference, props []byte) error {
		out, ok := message.TimerOutOf(props)
		if !ok || out < p.check.ReadMs {
			return nil
		}
		if n, key := rolled(props); n < rolls[key] {
			return nil
		}
		return visit(r)
	})
}

func (p *PendingTimers) eachRecord(visit func(Reference, []byte) error) error {
	from, _ := p.src.TimerUnits()
	for at := from; at < p.resume; at++ {
		r, err := p.src.TimerUnit(at)
		if err != nil {
			return fmt.Errorf("rocketmq: unit %d of the timer queue: %w", at, err)
		}
		if err := p.src.Properties(r, func(props []byte) error { return visit(r, props) }); err != nil {
			return err
		}
	}
	return nil
}

// rolled returns how often RocketMQ requeued a message that was beyond its wheel, and a key shared by its copies.
func rolled(props []byte) (times int64, key string) {
	unique, ok := message.PropertyGet(props, message.PropertyUniqKey)
	if !ok {
		return 0, ""
	}
	topic, _ := message.PropertyGet(props, message.PropertyRealTopic)
	if _, cancel := message.PropertyGet(props, message.PropertyTimerDelUniqKey); cancel {
		key = "cancel "
	}
	if text, ok := message.PropertyGet(props, message.PropertyTimerRollTimes); ok {
		times, _ = strconv.ParseInt(string(text), 10, 64)
	}
	return times, key + string(topic) + " " + string(unique)
}
