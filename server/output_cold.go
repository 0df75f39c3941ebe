package server

import (
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/internal/base/kernel"
	"github.com/wheelmq/wheelmq/internal/disk/pages"
)

const (
	// staleAfter is the age of a reply from which its parts of the log may have left memory.
	staleAfter = 250 * time.Millisecond
	// maxChecked bounds the bytes that are checked, and so written, at a time.
	maxChecked = 1 << 20
	// maxFetchWait ends the wait for pages that do not come. The write then reports why.
	maxFetchWait = 10 * time.Second
	// blindFetchWait replaces it if the kernel does not tell when the pages have come.
	blindFetchWait = 10 * time.Millisecond
)

// stampBacklog notes when the new frames of the backlog began to wait. The caller holds mu.
func (o *output) stampBacklog() {
	for i := len(o.backlog) - 1; i >= 0 && o.backlog[i].postponed.IsZero(); i-- {
		o.backlog[i].postponed = time.Now()
	}
}

// inMemory returns the leading slices of a backlog that the loop can write without waiting for the disk, and has the
// others read. The caller holds mu.
func (o *output) inMemory(vector [][]byte, postponed time.Time) [][]byte {
	if postponed.IsZero() || time.Since(postponed) < staleAfter {
		return vector
	}
	if isFull(o.fd) {
		return nil
	}
	n := 0
	for size := 0; n < len(vector) && size < maxChecked; n++ {
		size += len(vector[n])
	}
	missing := slices.IndexFunc(vector[:n], func(b []byte) bool { return !pages.Resident(b) })
	if missing != 0 || o.fetched.IsZero() {
		o.fetched = time.Now()
	}
	waited := time.Since(o.fetched)
	if missing < 0 || waited > maxFetchWait || (waited > blindFetchWait && kernel.Mincore.Refused()) {
		o.fetched = time.Time{}
		return vector[:n]
	}
	go fetchAll(slices.Clone(vector[missing:n]))
	return vector[:missing]
}

// fetchAll does not touch the slices, so they may be released meanwhile.
func fetchAll(vector [][]byte) {
	for _, b := range vector {
		pages.Fetch(b)
	}
}
