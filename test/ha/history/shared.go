package history

// Shared is the traffic of a topic whose timers may move between groups. Its consumers keep their positions, so each
// delivery is a copy of its own.
type Shared struct {
	Sends      []Send
	Deliveries []Delivery
}

// Missing returns the acknowledged timers that have neither come nor been removed.
func (h Shared) Missing() (missing []Send) {
	copies, successors := h.copies(), h.successors()
	for _, s := range h.Sends {
		next := successors[s.ID]
		// A replacement without an acknowledgement counts only if it fires in place of the timer.
		removed := next.Acknowledged() || next.Kind == Cancel || copies[next.ID] > 0
		if s.Owed() && copies[s.ID] == 0 && !removed {
			if next.Due.After(s.Due) {
				s.Due = next.Due
			}
			missing = append(missing, s)
		}
	}
	return missing
}

func (h Shared) copies() map[string]int {
	copies := make(map[string]int)
	for _, d := range h.Deliveries {
		copies[d.ID]++
	}
	return copies
}

// successors returns each replacement and cancel by the ID of its timer.
func (h Shared) successors() map[string]Send {
	successors := make(map[string]Send)
	for _, s := range h.Sends {
		if s.Replaces != "" {
			successors[s.Replaces] = s
		}
	}
	return successors
}

func (c *checker) checkShared() {
	sends := make(map[string]Send)
	for _, s := range c.Shared.Sends {
		sends[s.ID] = s
		switch {
		case !s.Acknowledged():
		case s.Kind == Cancel:
			c.Count("two groups: cancels", 1)
		case s.Replaces != "":
			c.Count("two groups: replacements", 1)
		default:
			c.Count("two groups: timers", 1)
		}
	}
	for _, s := range c.Shared.Missing() {
		c.Violate(Lost, "%v in the topic of two groups", s)
	}
	successors, seen := c.Shared.successors(), make(map[string]bool)
	for _, d := range c.Shared.Deliveries {
		s, sent := sends[d.ID]
		next, at := successors[d.ID], d.At.Format(TimeFormat)
		switch early := s.Due.Sub(d.At); {
		case !sent || s.forbidden():
			c.Violate(Phantom, "the topic of two groups holds %q", d.ID)
		case seen[d.ID]:
			c.Violate(Doubled, "the topic of two groups holds %v again at %s", s, at)
		case early > c.lead(s, d.At):
			c.Violate(Early, "%v came at %s, %v early", s, at, early)
		case next.Acknowledged() && next.Ended.Before(s.Due):
			c.Violate(Replaced, "%v came at %s after %v", s, at, next)
		}
		seen[d.ID] = true
	}
}
