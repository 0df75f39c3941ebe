package longpoll

import (
	"hash/maphash"
	"sync"
)

// topicClasses is the number of task queues of a pool. Topics share one only if their hashes collide.
const topicClasses = 128

var classSeed = maphash.MakeSeed()

func classOf(topic string) uint64 { return maphash.String(classSeed, topic) % topicClasses }

// A task has exactly one of its fields set.
type task struct {
	waiters   *Waiter // the head of a chain
	unmatched *queue
}

func (t task) topic() string {
	if t.waiters != nil {
		return t.waiters.Topic
	}
	return t.unmatched.key.topic
}

// A pool holds the tasks of some workers. Topics take turns, so thousands of consumers of one topic do not delay those of another.
// Unlike a channel, a pool never blocks the sender, which may be an event loop.
type pool struct {
	wake sync.Cond // the caller of push signals it

	mu     sync.Mutex
	closed bool
	turns  fifo[uint64] // the classes that have tasks
	tasks  [topicClasses]fifo[task]
}

func (p *pool) push(t task) {
	class := classOf(t.topic())
	p.mu.Lock()
	if p.tasks[class].empty() {
		p.turns.push(class)
	}
	p.tasks[class].push(t)
	p.mu.Unlock()
}

// take waits for a task, and reports whether more are queued. It returns the zero task once the pool is closed and empty.
func (p *pool) take() (t task, more bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.turns.empty() {
		if p.closed {
			return task{}, false
		}
		p.wake.Wait()
	}
	class := p.turns.pop()
	t = p.tasks[class].pop()
	if !p.tasks[class].empty() {
		p.turns.push(class)
	}
	return t, !p.turns.empty()
}

func (p *pool) close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.wake.Broadcast()
}

// A fifo is a queue that reuses its memory.
type fifo[T any] struct {
	items []T
	taken int // the number of leading items that were popped
}

func (f *fifo[T]) empty() bool { return len(f.items) == 0 }

func (f *fifo[T]) push(item T) { f.items = append(f.items, item) }

func (f *fifo[T]) pop() T {
	item := f.items[f.taken]
	f.taken++
	if 2*f.taken >= len(f.items) {
		left := copy(f.items, f.items[f.taken:])
		clear(f.items[left:])
		f.items, f.taken = f.items[:left], 0
	}
	return item
}
