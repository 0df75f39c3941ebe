package inflight

import "slices"

// maxSilent bounds the descriptions that wait for TakeSilent.
const maxSilent = 10

// ofProducers lists the commits and check responses that producers have not sent yet.
func (t *Tracker) ofProducers() (work []Work) {
	if t.opts.Producers == nil {
		return nil
	}
	waiting, timedOut := t.opts.Producers()
	for _, what := range timedOut {
		t.NoteSilent(what)
	}
	for _, what := range waiting {
		work = append(work, Work{producer: what})
	}
	return work
}

// NoteSilent logs and records that the clock has stopped waiting for a client.
func (t *Tracker) NoteSilent(what string) {
	t.opts.Log.Warn("the virtual clock has stopped waiting: " + what)
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.silent) < maxSilent && !slices.Contains(t.silent, what) {
		t.silent = append(t.silent, what)
	}
}

// TakeSilent returns what NoteSilent has recorded since the last call.
func (t *Tracker) TakeSilent() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	silent := t.silent
	t.silent = nil
	return silent
}
