package repeat

import (
	"cmp"
	"time"

	"github.com/wheelmq/wheelmq/internal/text/instant"
)

// shownRuns is how many runs of a series people are shown.
const shownRuns = 3

// Position says where a series stands.
type Position struct {
	Due     int64 // of the next run
	Planned int64 // when the rule had planned that run if it was moved, else 0
	Spread  int64 // how much later than planned every run is due
	Until   int64 // no run is later; 0 means no limit
	Left    int64 // runs that remain; less than 1 means no limit
}

// Upcoming returns the next three runs of a series, or all if fewer remain.
func (r Rule) Upcoming(p Position) []int64 {
	runs, planned := []int64{p.Due}, cmp.Or(p.Planned, p.Due-p.Spread)
	for len(runs) < shownRuns && int64(len(runs)) != p.Left {
		at, ok := r.Next(planned, max(planned, runs[len(runs)-1]-p.Spread))
		if !ok || (p.Until != 0 && at > p.Until) {
			break
		}
		runs = append(runs, at+p.Spread)
	}
	return runs
}

// Until reads the end of a series. A time without a zone is in the zone of the rule.
func (r Rule) Until(text string, now int64) (instant.Reading, error) {
	return instant.Parse(text, time.UnixMilli(now).In(r.zone))
}
