package processor

import (
	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/store"
)

// popSource is a stored queue that a pop reads.
type popSource struct {
	key   pop.Key
	name  []byte // key.Topic; valid only during the visit
	queue *store.ConsumeQueue
}

// eachSource visits the existing queues of a pop until visit returns false.
func (r *popPoll) eachSource(visit func(*popSource) bool) {
	at := &r.source
	r.name = append(r.name[:0], r.topic.TopicName...)
	at.key, at.name = pop.Key{Group: r.group.GroupName, Topic: r.topic.TopicName}, r.name
	if r.queueID >= 0 {
		r.p.visit(at, r.queueID, r.queueID+1, visit)
	} else if !r.p.visit(at, 0, r.topic.ReadQueueNums, visit) {
		return
	}
	if !r.readsRetries() {
		return
	}
	for _, separator := range [...]byte{'_', '+'} {
		config := r.retryTopic(separator)
		if config == nil {
			continue
		}
		at.key.Topic, at.name = config.TopicName, r.name
		if !r.p.visit(at, 0, config.ReadQueueNums, visit) {
			return
		}
	}
}

func (p *Pop) visit(at *popSource, from, to int32, visit func(*popSource) bool) bool {
	for id := from; id < to; id++ {
		at.key.QueueID, at.queue = id, p.opts.Store.Queue(at.name, id)
		if at.queue != nil && !visit(at) {
			return false
		}
	}
	return true
}

// nextOffset returns the offset of the group's next pop from a queue.
func (p *Pop) nextOffset(at *popSource) int64 {
	committed := p.opts.Offsets.Query([]byte(at.key.Group), at.name, at.key.QueueID)
	if committed == offset.None {
		return at.queue.Min()
	}
	return max(committed, at.queue.Min())
}

// available counts the unpopped messages in queues that are not blocked.
func (r *popPoll) available() (n int64) {
	now := r.p.opts.Clock.NowMillis()
	r.eachSource(func(at *popSource) bool {
		if waiting := at.queue.Max() - r.p.nextOffset(at); waiting > 0 && !r.blocked(at, now) {
			n += waiting
		}
		return true
	})
	return n
}

func (r *popPoll) blocked(at *popSource, now int64) bool {
	blocked := r.p.opts.Windows.Blocked(at.key, r.attemptID, now)
	return blocked && (r.order || r.p.opts.Differences.On(difference.PopBesideOrder))
}

// missingFirstUnits returns the units for which initialOffset would have to wait for the disk.
func (r *popPoll) missingFirstUnits() (units []cold.Read) {
	if !r.fromMax || r.hotFrom() <= 0 {
		return nil
	}
	r.eachSource(func(at *popSource) bool {
		begun := r.p.opts.Offsets.Query(r.groupName, at.name, at.key.QueueID) != offset.None
		if !begun && r.disk.MissesUnits(at.queue, 0, 1) {
			units = append(units, cold.Read{Queue: at.queue, Extent: cold.UnitOnly})
		}
		return true
	})
	return units
}
