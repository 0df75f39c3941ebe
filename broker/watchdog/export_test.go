package watchdog

import "slices"

// Looking reports whether a poll is running.
func (w *Watchdog) Looking() bool {
	return slices.ContainsFunc(w.watches, func(one *watch) bool { return one.asking.Load() })
}
