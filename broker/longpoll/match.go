package longpoll

import (
	"math"
	"slices"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/store"
)

const (
	// maxImmediate is the number of pulls of one queue beyond which tag filters are deferred too.
	maxImmediate = 32
	// maxUnmatched bounds the records of one queue that wait for the deferred filters.
	maxUnmatched = 4096
	// matchTurn is the number of records that a worker matches before other tasks have their turn.
	matchTurn = 16
)

// defers reports whether the filter of a new waiter is too expensive for the goroutine that reports an arrival.
func (b *bucket) defers(w *Waiter) bool {
	if w.Filter == nil || w.Filter.IsAll() || w.Offset == math.MaxInt64 { // no arrival reaches that offset
		return false
	}
	return w.Filter.ByProperties() || (b.pops == nil && b.n-b.deferred >= maxImmediate)
}

// A record is an arrival that the deferred filters have not seen yet.
type record struct {
	offset int64
	unit   store.Unit
	forced bool // it stands for dropped records, so it matches every filter
}

// addUnmatched leaves the records of an arrival to a matcher. The shard's lock is held.
func (q *queue) addUnmatched(a store.Arrival) {
	for more := true; more; more = a.Next() {
		r := record{offset: a.Offset, unit: a.Unit}
		if len(q.unmatched) == maxUnmatched {
			// The workers cannot keep up, so the consumers must read for themselves. Arrivals can be reported out of order.
			for _, dropped := range q.unmatched {
				r.offset = max(r.offset, dropped.offset)
			}
			q.unmatched, r.forced = q.unmatched[:0], true
		}
		q.unmatched = append(q.unmatched, r)
	}
	if !q.matching {
		q.matching, q.shard.unmatched = true, q
	}
}

// A matcher evaluates deferred filters for one worker. Its slices are reused buffers.
type matcher struct {
	service    *Service
	records    []record
	stored     []filter.Stored // by index in records
	buckets    []*bucket
	candidates []candidate
}

// A candidate is a copy of a parked waiter. Without the lock the waiter itself must not be touched: it may be resumed and reused.
type candidate struct {
	ticket uint64
	offset int64
	filter *filter.Filter
	chosen bool
}

// runTurn resumes the waiters that want one of the next unmatched records of a queue, and reports whether records are left.
func (m *matcher) runTurn(q *queue) (more bool) {
	m.take(q)
	m.match(q.shard, &q.pulls)
	for _, pq := range m.service.popQueuesOf(q.key.topic) {
		if pq.deferred.Load() == 0 {
			continue
		}
		pq.shard.mu.Lock()
		m.buckets = pq.appendReaders(m.buckets[:0], q.key)
		pq.shard.unlock()
		for _, b := range m.buckets {
			m.match(pq.shard, b)
		}
	}
	q.shard.mu.Lock()
	defer q.shard.unlock()
	q.matching = len(q.unmatched) > 0
	if q.matching {
		q.shard.unmatched = q
	} else if cap(q.unmatched) > maxUnmatched/16 {
		q.unmatched = nil // an idle queue must not keep the buffer of a burst
	}
	return q.matching
}

func (m *matcher) take(q *queue) {
	q.shard.mu.Lock()
	m.records = append(m.records[:0], q.unmatched[:min(matchTurn, len(q.unmatched))]...)
	q.unmatched = slices.Delete(q.unmatched, 0, len(m.records))
	q.shard.unlock()
	if m.stored == nil {
		m.stored = make([]filter.Stored, matchTurn)
	}
	for i, r := range m.records {
		m.stored[i].Reset(m.service.opts.Records, r.unit)
	}
}

// match resumes the waiters of a bucket that want one of m.records.
func (m *matcher) match(sh *shard, b *bucket) {
	for {
		m.copyWaiters(sh, b)
		chosen := m.choose(b.pops != nil)
		// If a chosen pop has left in the meantime, another must get its wake-up.
		if chosen == 0 || m.releaseChosen(sh, b) == chosen || b.pops == nil {
			return
		}
	}
}

func (m *matcher) copyWaiters(sh *shard, b *bucket) {
	clear(m.candidates)
	m.candidates = m.candidates[:0]
	sh.mu.Lock()
	defer sh.unlock()
	for w := range b.all {
		if w.deferred && (b.pops == nil || !w.Idle) {
			m.candidates = append(m.candidates, candidate{ticket: w.ticket, offset: w.Offset, filter: w.Filter})
		}
	}
}

// choose marks the candidates to resume and returns their number. A record resumes all pulls that want it, but only one pop.
func (m *matcher) choose(pops bool) (chosen int) {
	for i, r := range m.records {
		forced := r.forced || (pops && r.offset%forceEvery == 0)
		for j := range m.candidates {
			c := &m.candidates[j]
			if c.chosen || r.offset < c.offset || !(forced || m.stored[i].Matches(c.filter)) {
				continue
			}
			c.chosen = true
			chosen++
			if pops && !r.forced {
				break
			}
		}
	}
	return chosen
}

// releaseChosen resumes the chosen candidates that are still parked, and returns their number.
func (m *matcher) releaseChosen(sh *shard, b *bucket) (released int) {
	sh.mu.Lock()
	defer sh.unlock()
	// Both lists are sorted by ticket.
	rest := m.candidates
	for w := range b.all {
		for len(rest) > 0 && rest[0].ticket < w.ticket {
			rest = rest[1:]
		}
		if len(rest) > 0 && rest[0].ticket == w.ticket && rest[0].chosen {
			sh.release(w, Arrived)
			released++
		}
	}
	return released
}
