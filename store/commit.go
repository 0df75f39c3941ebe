package store

import (
	"sort"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
)

// pendingRecord waits for the group commit.
type pendingRecord struct {
	queue  *ConsumeQueue
	unit   Unit
	offset int64
	light  bool       // see message.Record
	done   Completion // set, with result, on the last record of a put
	result PutResult
	// deadline is when done gets a timeout, on the wire clock.
	deadline int64
}

func (w *pendingRecord) end() int64 { return w.unit.CommitLogOffset + int64(w.unit.Size) }

// waiting returns the records that are appended and not committed, in log order. Caller holds mu.
func (s *Store) waiting() []pendingRecord { return s.pending[s.committed:] }

// NextOffset returns the offset that the next record of a queue gets. It is above Max while records wait for the group commit.
func (s *Store) NextOffset(q *ConsumeQueue) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(q.next, q.Max())
}

// awaitCommit attaches done to the last pending record. Caller holds mu.
func (s *Store) awaitCommit(done Completion, result PutResult, internal bool) {
	if !s.Waits() || done == nil {
		return
	}
	last := &s.pending[len(s.pending)-1]
	last.done = done
	last.result = result
	last.deadline = clock.Never
	// A put that times out counts as stored. The broker's own records must not count as stored before the replicas have them,
	// so they get no deadline while replicas are awaited.
	if !internal || s.awaited() == nil {
		last.deadline = s.opts.WireClock.NowMillis() + s.commitTimeoutMs()
	}
}

// wakeCommit wakes the group commit, unless it cannot make progress until an awaited replica reports.
func (s *Store) wakeCommit(awaited bool) {
	s.watchCommits()
	if !awaited || s.opts.SyncFlush {
		s.Reconfirm()
	}
	s.wakeFlush()
}

// commitLoop is the group commit. It runs under SYNC_FLUSH and while puts wait for replicas.
func (s *Store) commitLoop() {
	for s.wake.Await(s.stop) {
		s.commit()
	}
}

// commit publishes and completes the pending puts that the disk and the replicas have confirmed.
//
// No put reports success before it is as safe as the settings promise, unless it has WAIT=false. Records are published in log order,
// and a record's unit is written before its response, so a producer's next step can already read the message.
//
//  1. Note the log's end. Later puts belong to the next round, so a slow disk gets larger groups instead of more syncs.
//  2. Under SYNC_FLUSH, sync up to there.
//  3. Ask how much the replicas hold, and take the records below that. Without a controller, a replica that lags does not
//     hold up consumers: the rest is published too, and only its responses wait.
//  4. Write each unit, respond, and wake the queue's consumers.
//
// A failed sync fails every pending put, and is never retried: Linux marks the pages as clean, so a second sync would succeed
// without writing anything.
func (s *Store) commit() {
	defer s.wakeAwaiting()
	s.mu.Lock()
	end, waiting, unanswered, abandoned := s.commitLog.end.Load(), len(s.waiting()), len(s.unanswered), s.abandoned
	s.mu.Unlock()
	if waiting+unanswered == 0 {
		return
	}
	if s.opts.SyncFlush && s.Writable() == nil && !s.breakOnError(s.commitLog.sync(end)) {
		s.announce()
	}
	if err := s.Writable(); err != nil {
		s.failPending(err)
		return
	}
	c := s.confirm(end)
	if !c.lagging {
		end = c.held
	}
	group, err := s.takeCommitted(end, c.held)
	if err != nil {
		s.refuseClients(err)
	}
	for i := range group {
		if s.breakOnError(group[i].putUnit()) {
			failPuts(group[i:], s.Writable())
			s.failPending(s.Writable())
			break
		}
		s.finishPut(&group[i])
	}
	clear(group)
	if unanswered > 0 || c.lagging { // only a commit that lags adds to them
		s.answerConfirmed(c)
	}
	s.index.offer(s.published.Load())
	if abandoned {
		s.failPending(errAbandoned)
	}
}

// Stalled returns why the records after Published will never be published, or nil. Callers that wait for them must check it,
// or a master that has lost its slaves could neither step down nor stop.
func (s *Store) Stalled() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.abandoned {
		return errAbandoned
	}
	return s.Writable()
}

// takeCommitted removes the pending records below end and makes their bytes readable. The clients' puts that the replicas
// do not hold stay unanswered. The result is valid until the next call. The error comes from the fencing check.
func (s *Store) takeCommitted(end, held int64) ([]pendingRecord, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	waiting := s.waiting()
	n := sort.Search(len(waiting), func(i int) bool { return waiting[i].end() > end })
	if s.awaited() != nil {
		if err := s.fenced(); err != nil || n == 0 {
			return nil, err
		}
		s.visible.Store(max(s.visible.Load(), waiting[n-1].end()))
	}
	s.committing = append(s.committing[:0], waiting[:n]...)
	if end > held {
		s.keepUnanswered(s.committing, held)
	}
	s.committed += n
	if 2*s.committed >= len(s.pending) {
		rest := copy(s.pending, s.waiting())
		clear(s.pending[rest:])
		s.pending, s.committed = s.pending[:rest], 0
	}
	return s.committing, nil
}

// putUnit adds the record to its queue. The put has reserved the space, so only an I/O error on a mapped page can fail it.
func (w *pendingRecord) putUnit() (err error) {
	defer pagefault.Arm().Catch(&err)
	if w.queue != nil {
		_ = w.queue.put(w.offset, w.unit)
	}
	return nil
}

func (s *Store) finishPut(w *pendingRecord) {
	if w.light {
		s.publishLight(w.unit)
	}
	s.published.Store(w.end())
	if w.done != nil {
		w.done.PutDone(w.result)
	}
	if w.queue != nil {
		s.notify(w.queue, w.offset, w.unit)
	}
	if w.light {
		s.notifyLight(w.unit)
	}
}

// failPending fails all pending puts and never publishes their records. The store must reject later puts.
func (s *Store) failPending(reason error) {
	s.mu.Lock()
	failed, unanswered := s.waiting(), s.unanswered
	s.pending, s.committed = nil, 0
	s.unanswered = nil
	s.mu.Unlock()
	for i := range unanswered {
		if w := &unanswered[i]; w.done != nil { // consumers may have it, so a rejection would be untrue
			w.result.Status = FlushSlaveTimeout
			w.done.PutDone(w.result)
		}
	}
	failPuts(failed, reason)
}

// refuseClients fails the clients' pending puts, so that they fail over to another master. The records keep waiting.
func (s *Store) refuseClients(reason error) {
	refused, _ := s.takeLate(clock.Never)
	failPuts(refused, reason)
}

func failPuts(puts []pendingRecord, reason error) {
	for i := range puts {
		if w := &puts[i]; w.done != nil {
			w.result.Status, w.result.Reason = ServiceNotAvailable, reason.Error()
			w.done.PutDone(w.result)
		}
	}
}
