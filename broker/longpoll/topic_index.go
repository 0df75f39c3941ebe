package longpoll

import (
	"slices"
	"sync"
)

// topicIndex finds the pop queues that read a stored topic, in any shard. Every arrival consults it, so a lookup takes no lock.
type topicIndex struct {
	mu    sync.Mutex // serializes changes
	lists sync.Map   // string to []*popQueue; the elements of a stored slice never change
}

func (x *topicIndex) get(topic string) []*popQueue {
	value, _ := x.lists.Load(topic)
	list, _ := value.([]*popQueue)
	return list
}

func (x *topicIndex) add(pq *popQueue) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, topic := range pq.topics {
		x.lists.Store(topic, append(x.get(topic), pq))
	}
}

func (x *topicIndex) remove(pq *popQueue) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, topic := range pq.topics {
		left := slices.DeleteFunc(slices.Clone(x.get(topic)), func(other *popQueue) bool { return other == pq })
		if len(left) > 0 {
			x.lists.Store(topic, left)
		} else {
			x.lists.Delete(topic)
		}
	}
}
