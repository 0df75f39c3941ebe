package timer

import (
	"context"
	"slices"

	"github.com/wheelmq/wheelmq/message"
)

// MoveTo is Reschedule for a request that was held up until its time had passed.
func (s *Service) MoveTo(ctx context.Context, id ID, atMs int64) (ID, error) {
	return s.changes.change(ctx, id, &message.Due{Ms: atMs, Wall: hasWallClock(s.clock)})
}

// BeginChange starts the search for an unloaded message. The returned function finishes it and returns nil if the
// message is still pending.
func (s *Service) BeginChange(id ID) (goOn func() error) {
	c := &s.changes
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	f, stored, err := c.locateNow(id)
	if err != nil || !stored {
		return func() error { return err }
	}
	scan := c.scans.search(f.timeline, id)
	return func() error {
		scan.read()
		c.state.mu.Lock()
		defer c.state.mu.Unlock()
		_, stored, err := c.locateNow(id)
		if scan.end(); err == nil && stored {
			_, err = scan.found()
		}
		return err
	}
}

// PagesOf makes the pages of a Listing small.
func (l *Listing) PagesOf(messages int) *Listing {
	l.limit = messages
	return l
}

// SiftInSteps makes SiftKeys hold and read few keys.
func (s *Service) SiftInSteps(hold, read int) { s.names.siftLimits = siftLimits{hold, read} }

// SurveyAll makes the service survey seconds of any size.
func (s *Service) SurveyAll() {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	s.loader.surveyFrom = 1
}

// LoadedRoom returns the number of entries for which the loaded seconds have memory.
func (s *Service) LoadedRoom() (entries int) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for _, tl := range s.state.timelines {
		for _, b := range tl.loaded {
			entries += cap(b.entries)
		}
	}
	return entries
}

// Remembered returns the number of removals that the sweep has noted since its snapshot.
func (m *Swept) Remembered() (removals int) {
	st := m.stretch
	st.state.mu.Lock()
	defer st.state.mu.Unlock()
	for _, b := range st.since {
		for _, block := range b.refs {
			removals += len(block)
		}
	}
	return removals
}

// LoadAtMost lowers the number of loaded messages at which loading pauses.
func (s *Service) LoadAtMost(messages int) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	s.loader.maxLoaded = messages
}

// StagedTo returns the log offset below which the stager has considered all records.
func (s *Service) StagedTo() int64 { return s.stager.next.Load() }

// StagedBytes returns the size of the stage.
func (s *Service) StagedBytes() int64 { return s.stager.stage.Bytes() }

// Sorted reports whether no file job is waiting or running.
func (s *Service) Sorted() bool {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	return s.state.timelines[delayTimeline].jobs+s.state.timelines[absoluteTimeline].jobs == 0
}

// PrefetchPaused reports whether the prefetcher has reached its limit.
func (s *Service) PrefetchPaused() bool { return s.FetchedBytes() >= s.prefetcher.aheadLimit }

func (s *Service) loadedBuckets() []*bucket {
	return slices.Concat(s.state.timelines[delayTimeline].loaded, s.state.timelines[absoluteTimeline].loaded)
}

// PrefetchDone reports whether no loaded record is waiting to be read.
func (s *Service) PrefetchDone() bool {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	return !slices.ContainsFunc(s.loadedBuckets(), func(b *bucket) bool { return b.prefetch != nil })
}

// Passes returns the number of passes that the loop has begun.
func (s *Service) Passes() int64 { return s.loop.Passes() }

// Quiet reports whether the loop has loaded the upcoming seconds, and every due message is done, blocked or held.
func (s *Service) Quiet() bool {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for _, tl := range s.state.timelines {
		now := tl.now(s.clock.NowMillis())
		if second, ok := tl.next(); ok && tl.loadFrom(second) <= now/1000 {
			return false
		}
		for _, b := range tl.loaded {
			if slices.ContainsFunc(b.queues, func(q dueQueue) bool { return b.dueIn(&q) <= now }) {
				return false
			}
		}
	}
	return s.enqueuer.lag() == 0
}

// CorruptCopies zeroes the records that the loaded seconds hold, and returns their number.
func (s *Service) CorruptCopies() (n int) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for _, b := range s.loadedBuckets() {
		for i := range b.entries {
			if e := &b.entries[i]; e.record != nil {
				clear(e.bytes())
				n++
			}
		}
	}
	return n
}

// FillRescheduled fills the index of rescheduled messages with rows for a second on the wall clock.
func (s *Service) FillRescheduled(second int64) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for hash := uint64(doubts); len(s.state.rescheduled) < maxRescheduled; hash++ {
		s.state.rescheduled[hash] = rescheduledTo{second, true}
	}
	s.state.version++
}

const MinHorizon = minHorizon

// Unread returns the number of loaded messages with a due time that have no copy in memory.
func (s *Service) Unread(dueMs int64) (n int) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for _, b := range s.loadedBuckets() {
		for i := range b.entries {
			if e := &b.entries[i]; b.dueOf(e) == dueMs && e.record == nil {
				n++
			}
		}
	}
	return n
}

// FetchedBytes returns the size of the copies that the prefetcher has made.
func (s *Service) FetchedBytes() (bytes int64) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for _, b := range s.loadedBuckets() {
		bytes += b.fetchedBytes
	}
	return bytes
}
