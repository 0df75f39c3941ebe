package longpoll

import "github.com/wheelmq/wheelmq/clock"

// timer releases the waiters whose deadline is reached.
func (s *Service) timer() {
	alarm := s.opts.WireClock.NewTimer()
	defer alarm.Disarm()
	for !s.closed.Load() {
		now, next := s.opts.WireClock.NowMillis(), int64(clock.Never)
		s.eachShard(func(sh *shard) { next = min(next, sh.expire(now)) })
		clock.Rearm(alarm, next)
		select {
		case <-alarm.C():
		case <-s.kick:
		}
	}
}

// expire releases the waiters that timed out, and returns when to call it again. sh.mu is held.
func (sh *shard) expire(now int64) (next int64) {
	for len(sh.due) > 0 && sh.due[0].Deadline <= now {
		sh.release(sh.due[0], TimedOut)
	}
	// An empty shard keeps a future alarm. Otherwise busy shards would take turns in waking the timer for each new waiter.
	if len(sh.due) > 0 {
		sh.alarm = sh.due[0].Deadline
	} else if sh.alarm <= now {
		sh.alarm = clock.Never
	}
	return sh.alarm
}

// deadlines is a binary heap of waiters, the next due first. Every delivery adds and removes one, so it avoids the interface calls
// of container/heap.
type deadlines []*Waiter

func (d *deadlines) push(w *Waiter) {
	*d = append(*d, w)
	d.place(w, len(*d)-1)
}

func (d *deadlines) remove(w *Waiter) {
	end := len(*d) - 1
	last := (*d)[end]
	(*d)[end] = nil
	*d = (*d)[:end]
	if last != w {
		d.place(last, w.heapIndex)
	}
}

// place moves the free position i up or down until w fits there.
func (d deadlines) place(w *Waiter, i int) {
	for i > 0 && w.Deadline < d[(i-1)/2].Deadline {
		d.set(i, d[(i-1)/2])
		i = (i - 1) / 2
	}
	for child := 2*i + 1; child < len(d); child = 2*i + 1 {
		if child+1 < len(d) && d[child+1].Deadline < d[child].Deadline {
			child++
		}
		if w.Deadline <= d[child].Deadline {
			break
		}
		d.set(i, d[child])
		i = child
	}
	d.set(i, w)
}

func (d deadlines) set(i int, w *Waiter) { d[i], w.heapIndex = w, i }
