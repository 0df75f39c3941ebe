package processor

import (
	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/store"
)

// popSource is a stored queue that a pop reads.
type popSource struct {
	key    pop.Key
	name   []byte // key.Topic; valid only during the visit
	queue  *store.ConsumeQueue
	window *pop.Window // nil before the group's first pop from the queue
}

// sourceChunk is how many queues of a topic are looked up together.
const sourceChunk = 16

// popSources holds the last lookup of a topic's queues and windows, which have the IDs in [first, end).
type popSources struct {
	from, to   int32 // the IDs that the pop may read
	first, end int32
	queues     [sourceChunk]*store.ConsumeQueue
	windows    [sourceChunk]*pop.Window
}

// enterTopic begins the visit of a stored topic, and returns the range of the queue IDs that the pop reads in it.
func (r *popPoll) enterTopic(config *topic.Config, found *popSources) (from, to int32) {
	r.name = append(r.name[:0], config.TopicName...)
	r.source.key, r.source.name = pop.Key{Group: r.group.GroupName, Topic: config.TopicName}, r.name
	found.to = config.ReadQueueNums
	if config == r.topic && r.queueID >= 0 {
		found.from, found.to = r.queueID, r.queueID+1
	}
	return found.from, found.to
}

// enterQueue makes a queue of that topic the source.
func (r *popPoll) enterQueue(id int32, found *popSources) {
	at := &r.source
	if id < found.first || id >= found.end {
		found.first = max(found.from, id-id%sourceChunk)
		n := min(sourceChunk, found.to-found.first)
		found.end, at.key.QueueID = found.first+n, found.first
		r.p.opts.Store.FindQueues(at.name, found.first, found.queues[:n])
		r.p.opts.Windows.FindWindows(at.key, found.windows[:n])
	}
	at.key.QueueID = id
	at.queue, at.window = found.queues[id-found.first], found.windows[id-found.first]
}

// eachSource visits the existing queues of a pop until visit returns false.
func (r *popPoll) eachSource(visit func(*popSource) bool) {
	if !r.eachSourceIn(r.topic, visit) || !r.readsRetries() {
		return
	}
	for _, separator := range [...]byte{'_', '+'} {
		if config := r.retryTopic(separator); config != nil && !r.eachSourceIn(config, visit) {
			return
		}
	}
}

func (r *popPoll) eachSourceIn(config *topic.Config, visit func(*popSource) bool) bool {
	var found popSources
	for id, to := r.enterTopic(config, &found); id < to; id++ {
		r.enterQueue(id, &found)
		if r.source.queue != nil && !visit(&r.source) {
			return false
		}
	}
	return true
}

// committed returns the group's offset in a queue, or offset.None.
func (p *Pop) committed(at *popSource) int64 {
	if at.window != nil {
		return at.window.Committed()
	}
	return p.opts.Offsets.Query([]byte(at.key.Group), at.name, at.key.QueueID)
}

// nextOffset returns the offset of the group's next pop from a queue.
func (p *Pop) nextOffset(at *popSource) int64 { return max(p.committed(at), at.queue.Min()) }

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
		begun := r.p.committed(at) != offset.None
		if !begun && r.disk.MissesUnits(at.queue, 0, 1) {
			units = append(units, cold.Read{Queue: at.queue, Extent: cold.UnitOnly})
		}
		return true
	})
	return units
}
