package fault

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/wheelmq/wheelmq/internal/text/plural"
)

// Fault is the state of an added rule: active, spent or removed. It is safe for concurrent use.
type Fault struct {
	rule   Rule
	action action
	rules  *Rules

	mu      sync.Mutex // guards the fields below
	seen    int        // matching requests skipped so far
	hits    int64
	removed bool
	gone    chan struct{} // closed by Remove
	waiting []waiter
}

// waiter waits for a number of hits.
type waiter struct {
	hits int64
	done chan struct{}
}

// ID returns the rule's ID, which is generated if the rule had none.
func (f *Fault) ID() string { return f.rule.ID }

// Rule returns the added rule, with its ID.
func (f *Fault) Rule() Rule { return f.rule }

// Hits returns how often the rule has applied.
func (f *Fault) Hits() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.hits
}

// Spent reports whether the rule has applied Count times.
func (f *Fault) Spent() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.spent()
}

func (f *Fault) spent() bool { return f.rule.Count > 0 && f.hits >= int64(f.rule.Count) }

// Wait blocks until the rule has applied n times. The reply to the n-th request may still be in transit. Wait fails
// when ctx ends or the rule can no longer reach n hits.
func (f *Fault) Wait(ctx context.Context, n int64) error {
	f.mu.Lock()
	if f.hits >= n {
		f.mu.Unlock()
		return nil
	}
	if f.rule.Count > 0 && n > int64(f.rule.Count) {
		f.mu.Unlock()
		return fmt.Errorf("fault: %s applies %s, not %d", f.rule.ID, plural.Count(f.rule.Count, "time"), n)
	}
	w := waiter{hits: n, done: make(chan struct{})}
	f.waiting = append(f.waiting, w)
	f.mu.Unlock()
	var err error
	select {
	case <-w.done:
		return nil
	case <-f.gone:
		err = fmt.Errorf("fault: %s is removed", f.rule.ID)
	case <-ctx.Done():
		err = ctx.Err()
	}
	return f.abandon(w, err)
}

// abandon removes a waiter. It returns nil if the hits arrived in the meantime.
func (f *Fault) abandon(w waiter, err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.hits >= w.hits {
		return nil
	}
	f.waiting = slices.DeleteFunc(f.waiting, func(other waiter) bool { return other.done == w.done })
	return fmt.Errorf("fault: %s applied %s of %d: %w", f.rule.ID, plural.Count(f.hits, "time"), w.hits, err)
}

// Remove deactivates the rule. Replies that it has already delayed are still sent on time.
func (f *Fault) Remove() { f.rules.remove(f) }

// markRemoved is idempotent.
func (f *Fault) markRemoved() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.removed {
		f.removed = true
		close(f.gone)
	}
}

func (f *Fault) active() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !f.removed && !f.spent()
}

// hit counts a matching request or event and reports whether the rule applies to it.
func (f *Fault) hit() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.removed || f.spent() {
		return false
	}
	if f.seen < f.rule.Skip {
		f.seen++
		return false
	}
	f.hits++
	rest := f.waiting[:0]
	for _, w := range f.waiting {
		if w.hits <= f.hits {
			close(w.done)
		} else {
			rest = append(rest, w)
		}
	}
	clear(f.waiting[len(rest):])
	f.waiting = rest
	return true
}
