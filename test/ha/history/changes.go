package history

import (
	"slices"
	"time"
)

// Subject is something that an operator changes, such as one topic or one setting.
type Subject struct{ Kind, Name string }

// Change is one attempt to give a subject a value. The empty value deletes it.
type Change struct {
	Subject
	Value        string
	Began, Ended time.Time
	Acknowledged bool
}

// Reading is the value that the master of a healthy group reported.
type Reading struct {
	Subject
	Value        string
	Began, Ended time.Time
}

func (c *checker) checkChanges() {
	changes := make(map[Subject][]Change)
	for _, change := range c.Changes {
		changes[change.Subject] = append(changes[change.Subject], change)
		if change.Acknowledged {
			c.Count("changes: "+change.Kind, 1)
		}
	}
	for _, r := range c.Readings {
		if last, ok := explain(r, changes[r.Subject]); !ok {
			c.Violate(Undone, "%s %s is %q at %s, but %q was acknowledged at %s",
				r.Kind, r.Name, r.Value, r.Began.Format(TimeFormat), last.Value, last.Ended.Format(TimeFormat))
		}
	}
}

// explain returns the last change that was acknowledged before a reading, and whether the reading shows a change that
// this one need not have overwritten. A change without an acknowledgement may take effect at any later time.
func explain(r Reading, changes []Change) (last Change, ok bool) {
	for _, c := range changes {
		if c.Acknowledged && c.Ended.Before(r.Began) && c.Began.After(last.Began) {
			last = c
		}
	}
	shown := func(c Change) bool {
		overwritten := c.Acknowledged && c.Ended.Before(last.Began)
		return c.Value == r.Value && c.Began.Before(r.Ended) && !overwritten
	}
	return last, !last.Acknowledged || slices.ContainsFunc(changes, shown)
}
