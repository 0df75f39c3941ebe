package pop

import (
	"math"
	"slices"
)

// FlightsBetween counts the unordered messages in flight in the offsets [from, to). first is the lowest, or math.MaxInt64.
func (s *Service) FlightsBetween(k Key, from, to int64) (messages, first int64) {
	first = math.MaxInt64
	if w := s.find(k); w != nil && from < to {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.flights.each(from, to, func(offset int64, e *entry) bool {
			if e.state&leaving == 0 {
				messages, first = messages+1, min(first, offset)
			}
			return true
		})
	}
	return messages, first
}

// dropGone ends the flights of messages that a purge or retention has taken from their queues. They cannot return, so
// they must not block a queue or count as lag.
func (d *reviver) dropGone() {
	version := d.s.opts.Store.StartsVersion()
	if version == d.starts {
		return
	}
	d.starts = version
	for _, w := range d.s.all() {
		if err := w.dropGone(); err != nil {
			d.s.log(w.key).WithError(err).Error("cannot write the pop journal; deleted messages stay in flight until their invisible time ends")
		}
	}
}

func (w *Window) dropGone() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.block == nil && w.flights.n == 0 {
		return nil
	}
	q := w.s.opts.Store.Queue(w.topic, w.key.QueueID)
	if q == nil {
		return nil
	}
	first := q.Min()
	if err := w.dropOrderedBelow(first); err != nil {
		return err
	}
	return w.dropFlightsBelow(first)
}

// dropOrderedBelow acknowledges the block's messages before an offset. w.mu is held.
func (w *Window) dropOrderedBelow(first int64) error {
	if w.block == nil {
		return nil
	}
	var gone []int64
	for _, m := range w.block.msgs {
		if m.offset < first {
			gone = append(gone, m.offset)
		}
	}
	_, _, err := w.ackInOrder(w.block.popTime, gone)
	return err
}

// dropFlightsBelow removes the unordered messages before an offset. w.mu is held.
func (w *Window) dropFlightsBelow(first int64) error {
	var gone []int64
	w.flights.each(0, first, func(offset int64, e *entry) bool {
		if e.state&leaving == 0 {
			gone = append(gone, offset)
		}
		return true
	})
	defer w.wakeIfBelowLimit(w.flights.n)
	hidden := w.s.opts.Store.HasRule(w.key.Topic)
	for part := range slices.Chunk(gone, maxPerRecord) {
		if _, err := w.writeRemoved(part...); err != nil {
			return err
		}
		for _, offset := range part {
			w.remove(offset)
			if !hidden {
				w.s.lost(w.key, offset, errGone)
			}
		}
	}
	return nil
}
