package stats

import (
	"sync"
	"sync/atomic"
)

// queue is the counters of one queue of a topic, or of a group in it.
type queue struct {
	took            counter // ms
	messages, bytes counter
}

// queues are a topic's, by id. Reading takes no lock and allocates nothing once a queue is known.
type queues struct {
	mu   sync.Mutex // guards growth
	list atomic.Pointer[[]atomic.Pointer[queue]]
}

// at returns a queue's counters. Ids below 0 share those of 0.
func (q *queues) at(id int32) *queue {
	id = max(id, 0)
	if known := q.find(int(id)); known != nil {
		return known
	}
	return q.add(int(id))
}

func (q *queues) add(id int) *queue {
	q.mu.Lock()
	defer q.mu.Unlock()
	list := q.all()
	if id >= len(list) {
		longer := make([]atomic.Pointer[queue], max(2*len(list), id+1))
		for i := range list {
			longer[i].Store(list[i].Load())
		}
		q.list.Store(&longer)
		list = longer
	}
	if list[id].Load() == nil {
		list[id].Store(new(queue))
	}
	return list[id].Load()
}

func (q *queues) all() []atomic.Pointer[queue] {
	if list := q.list.Load(); list != nil {
		return *list
	}
	return nil
}

// find returns a queue's counters, or nil.
func (q *queues) find(id int) *queue {
	if list := q.all(); id >= 0 && id < len(list) {
		return list[id].Load()
	}
	return nil
}

func (q *queues) each(visit func(*counter)) {
	list := q.all()
	for i := range list {
		if one := list[i].Load(); one != nil {
			visit(&one.took)
			visit(&one.messages)
			visit(&one.bytes)
		}
	}
}
