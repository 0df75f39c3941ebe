package pop

import (
	"cmp"
	"math"
	"slices"
	"sync"

	"github.com/wheelmq/wheelmq/clock"
)

// task is a deadline for a window's messages in [first, first+n) or, if n is 0, for its block.
type task struct {
	due    int64 // ms on the message clock
	first  int64
	window uint32
	n      uint32
}

// taskHeap orders tasks by due time. An acknowledgement removes no task. So when a task is due, its [Window] (one
// consumer group's state of one queue) says which of its messages are still in flight.
type taskHeap struct {
	mu    sync.Mutex
	tasks []task
}

// sweepFrom is the heap size from which obsolete tasks are swept out.
const sweepFrom = 16_384

func (a *taskHeap) push(t task) (length int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tasks = append(a.tasks, t)
	a.up(len(a.tasks) - 1)
	return len(a.tasks)
}

// next removes and returns the first due task. If none is due, it returns the next due time or clock.Never.
func (a *taskHeap) next(now int64) (t task, due int64, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.tasks) == 0 {
		return task{}, clock.Never, false
	}
	if t = a.tasks[0]; t.due > now {
		return task{}, t.due, false
	}
	last := len(a.tasks) - 1
	a.tasks[0] = a.tasks[last]
	a.tasks = a.tasks[:last]
	a.down(0)
	return t, t.due, true
}

// sweep removes obsolete and duplicate tasks. It calls wanted without the lock. It returns how many it kept, not
// counting those that were pushed meanwhile, which may be obsolete too.
func (a *taskHeap) sweep(wanted func(task) bool) int {
	a.mu.Lock()
	looked := a.tasks
	a.tasks = nil
	a.mu.Unlock()
	kept := looked[:0]
	for _, t := range looked {
		if wanted(t) {
			kept = append(kept, t)
		}
	}
	slices.SortFunc(kept, func(a, b task) int {
		return cmp.Or(cmp.Compare(a.due, b.due), cmp.Compare(a.window, b.window),
			cmp.Compare(a.first, b.first), cmp.Compare(a.n, b.n))
	})
	kept = slices.Compact(kept)
	kept = append(make([]task, 0, len(kept)+len(kept)/2), kept...)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tasks = append(kept, a.tasks...)
	for i := len(a.tasks)/2 - 1; i >= 0; i-- {
		a.down(i)
	}
	return len(kept)
}

func (a *taskHeap) up(i int) {
	for i > 0 {
		parent := (i - 1) / 2
		if !before(&a.tasks[i], &a.tasks[parent]) {
			return
		}
		a.tasks[i], a.tasks[parent] = a.tasks[parent], a.tasks[i]
		i = parent
	}
}

func (a *taskHeap) down(i int) {
	for {
		child := 2*i + 1
		if child >= len(a.tasks) {
			return
		}
		if child+1 < len(a.tasks) && before(&a.tasks[child+1], &a.tasks[child]) {
			child++
		}
		if !before(&a.tasks[child], &a.tasks[i]) {
			return
		}
		a.tasks[i], a.tasks[child] = a.tasks[child], a.tasks[i]
		i = child
	}
}

func before(a, b *task) bool {
	if a.due != b.due {
		return a.due < b.due
	}
	if a.window != b.window {
		return a.window < b.window
	}
	return a.first < b.first
}

func (a *taskHeap) len() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.tasks)
}

// schedule adds a task, and wakes the loop if the task is the earliest or the heap may need a sweep.
func (s *Service) schedule(t task) {
	n := s.tasks.push(t)
	if t.due < s.loop.SleepsUntil() || (n >= sweepFrom && n&(sweepFrom-1) == 0) {
		s.loop.Wake()
		if s.opts.Due != nil {
			s.opts.Due()
		}
	}
}

// scheduleOffsets schedules the revival of messages.
func (w *Window) scheduleOffsets(due int64, offsets []int64) {
	first, last := offsets[0], offsets[len(offsets)-1]
	if last-first < math.MaxInt32 {
		w.s.schedule(task{due: due, window: w.id, first: first, n: uint32(last - first + 1)})
		return
	}
	for _, offset := range offsets {
		w.s.schedule(task{due: due, window: w.id, first: offset, n: 1})
	}
}

// scheduleAll creates the tasks for all recovered messages and blocks.
func (s *Service) scheduleAll() {
	for _, w := range s.all() {
		if w.block != nil {
			s.tasks.push(task{due: w.block.until(), window: w.id})
		}
		var last *entry
		run := task{window: w.id}
		w.flights.each(0, math.MaxInt64, func(at int64, e *entry) bool {
			if last != nil && last.due == e.due && at-run.first < 1<<30 {
				run.n = uint32(at - run.first + 1)
			} else {
				if last != nil {
					s.tasks.push(run)
				}
				run.due = e.due
				run.first = at
				run.n = 1
			}
			last = e
			return true
		})
		if last != nil {
			s.tasks.push(run)
		}
	}
}
