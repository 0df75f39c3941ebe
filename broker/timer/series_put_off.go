package timer

import (
	"sync"

	"github.com/wheelmq/wheelmq/internal/base/notice"
)

// maxPutOff bounds the memory of putOffSeries.
const maxPutOff = 10_000

// putOffSeries notices the series that are sent again so often that they never run. The zero value is ready.
type putOffSeries struct {
	mu     sync.Mutex
	byName map[string]putOff
}

// putOff is a row of sends without a run between them. Its times are on the wall clock.
type putOff struct {
	firstMs  int64 // when the first of the sends would have had its run
	lastSend int64
	gapMs    int64 // the longest time between two of the sends
}

// note takes a send with the plan p that replaces old, whose run was aheadMs away. Instances that start together put a run off
// only a little, so a series is named when a send comes after the run that an earlier one had planned.
func (s *putOffSeries) note(board *notice.Board, old *named, p *plan, aheadMs int64) {
	if old.plan.paused() || p.at == old.plan.at {
		s.forget(board, old.name)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	row, known := s.byName[old.name]
	if !known || old.plan.run > 1 || old.plan.taken > row.lastSend {
		board.WithdrawAbout(notice.SeriesPutOff, old.name)
		row = putOff{firstMs: p.taken + aheadMs, lastSend: p.taken}
	}
	row.gapMs = max(row.gapMs, p.taken-row.lastSend)
	if p.taken >= row.firstMs {
		topic, key := old.split()
		board.PostRecurring(notice.SeriesPutOff, old.name, row.gapMs, key, topic, p.rule)
	}
	if s.byName == nil {
		s.byName = make(map[string]putOff)
	}
	if !known && len(s.byName) == maxPutOff {
		for name := range s.byName {
			delete(s.byName, name)
			break
		}
	}
	row.lastSend = p.taken
	s.byName[old.name] = row
}

// forget takes a send that puts no run off.
func (s *putOffSeries) forget(board *notice.Board, name string) {
	board.WithdrawAbout(notice.SeriesPutOff, name)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byName, name)
}
