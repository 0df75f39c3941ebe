package history

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Rule names a way to break a promise.
type Rule string

// The violations that Check finds.
const (
	Lost        Rule = "lost"                    // an acknowledged message is not where it belongs
	Undelivered Rule = "undelivered"             // a consumer waited in vain for a message
	TwoMasters  Rule = "two masters"             // a broker acknowledged outside its epoch
	Disorder    Rule = "out of order"            // in a queue, or for an ordered consumer
	Early       Rule = "early"                   // a message came before its time
	Doubled     Rule = "stored twice"            // one send has two copies
	Repeated    Rule = "delivered again"         // without a reason that at-least-once allows
	Phantom     Rule = "phantom"                 // never sent, rolled back, or delivered and then taken back
	TakenBack   Rule = "taken back"              // an offset that was read holds another record later, or none
	Undone      Rule = "change undone"           // an acknowledged change of an operator is not in force
	Replaced    Rule = "replaced, yet delivered" // a timer fired after its replacement or cancel was acknowledged
	Unserved    Rule = "served too late"         // a client with default settings waited too long for a healthy majority
	WrongLane   Rule = "wrong lane"              // a base or a lane got a message of the other

	Misnamed       Rule = "another message named" // by the acknowledgement of a dedup key
	NothingDropped Rule = "no duplicate dropped"  // so the run proves nothing
)

// Report is the result of Check. Its zero value is empty.
type Report struct {
	Violations map[Rule][]string
	// Counts holds what happened within the rules.
	Counts map[string]int
}

// Some keys of Report.Counts.
const (
	Failovers          = "changes of master"
	RepeatsUnconfirmed = "delivered again for want of an acknowledgement"
	RepeatsFailover    = "delivered again after a change of master"
	CopiesRocketMQ     = "stored twice by RocketMQ"
	DuplicatesDropped  = "once: duplicates dropped in " // and the topic
	StoredUnanswered   = "once: keys stored by a send that failed for its program"
)

// Violate adds a violation.
func (r *Report) Violate(rule Rule, format string, args ...any) {
	if r.Violations == nil {
		r.Violations = make(map[Rule][]string)
	}
	r.Violations[rule] = append(r.Violations[rule], fmt.Sprintf(format, args...))
}

// Count adds n to a count.
func (r *Report) Count(what string, n int) {
	if r.Counts == nil {
		r.Counts = make(map[string]int)
	}
	r.Counts[what] += n
}

// Add adds another report.
func (r *Report) Add(other Report) {
	for rule, list := range other.Violations {
		for _, text := range list {
			r.Violate(rule, "%s", text)
		}
	}
	for what, n := range other.Counts {
		r.Count(what, n)
	}
}

// OK reports whether every promise was kept.
func (r *Report) OK() bool { return len(r.Violations) == 0 }

// String lists the counts, and the first violations of each rule.
func (r *Report) String() string {
	const shown = 4
	var b strings.Builder
	for _, what := range slices.Sorted(maps.Keys(r.Counts)) {
		fmt.Fprintf(&b, "\n%7d %s", r.Counts[what], what)
	}
	for _, rule := range slices.Sorted(maps.Keys(r.Violations)) {
		list := r.Violations[rule]
		fmt.Fprintf(&b, "\n%7d VIOLATIONS: %s", len(list), rule)
		for _, text := range list[:min(len(list), shown)] {
			fmt.Fprintf(&b, "\n        %s", text)
		}
	}
	if r.OK() {
		fmt.Fprintf(&b, "\n%7d violations", 0)
	}
	return b.String()
}

// TimeFormat is the format of times in reports.
const TimeFormat = "15:04:05.000"

func (s Send) String() string {
	if !s.Acknowledged() {
		return fmt.Sprintf("%s (sent %s, not acknowledged)", s.ID, s.Began.Format(TimeFormat))
	}
	return fmt.Sprintf("%s (sent %s, acknowledged %s by %s at %d)",
		s.ID, s.Began.Format(TimeFormat), s.Ended.Format(TimeFormat), s.Broker, s.LogOffset)
}
