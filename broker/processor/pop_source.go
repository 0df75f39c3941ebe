package processor

import (
	"sync"

	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/store"
)

// popSource is a stored queue that a pop reads.
type popSource struct {
	key   pop.Key
	name  []byte // key.Topic; valid only during the visit
	queue *store.ConsumeQueue
}

var popSources = sync.Pool{New: func() any { return new(popSource) }}

// eachSource visits the existing queues of a pop until visit returns false.
func (p *Pop) eachSource(t *popTarget, visit func(*popSource) bool) {
	at := popSources.Get().(*popSource)
	defer popSources.Put(at)
	at.key, at.name = pop.Key{Group: t.group.GroupName, Topic: t.topic.TopicName}, append(at.name[:0], t.topic.TopicName...)
	if t.queueID >= 0 {
		p.visit(at, t.queueID, t.queueID+1, visit)
	} else if !p.visit(at, 0, t.topic.ReadQueueNums, visit) {
		return
	}
	if !p.readsRetries(t) {
		return
	}
	for _, separator := range [...]byte{'_', '+'} {
		at.name = appendRetryTopic(at.name[:0], t.group.GroupName, separator, t.topic.TopicName)
		config := p.opts.Topics.Get(at.name)
		if config == nil || config.Perm&topic.PermRead == 0 {
			continue
		}
		at.key.Topic = config.TopicName
		if !p.visit(at, 0, config.ReadQueueNums, visit) {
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
func (p *Pop) available(t *popTarget) (n int64) {
	now := p.opts.Clock.NowMillis()
	p.eachSource(t, func(at *popSource) bool {
		if waiting := at.queue.Max() - p.nextOffset(at); waiting > 0 && !p.blocked(t, at, now) {
			n += waiting
		}
		return true
	})
	return n
}

func (p *Pop) blocked(t *popTarget, at *popSource, now int64) bool {
	blocked := p.opts.Windows.Blocked(at.key, t.attemptID, now)
	return blocked && (t.order || p.opts.Differences.On(difference.PopBesideOrder))
}

// slowRead reports whether a pop's filter would take too long for the event loop.
func (p *Pop) slowRead(t *popTarget) bool { return t.filter.Slow() && p.available(t) > 0 }
