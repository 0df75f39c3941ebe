// Package finding describes what needs an operator's attention. /health, doctor, cluster, the console's overview and the
// metric wheelmq_findings all show one list of findings.
package finding

// Severity says what a finding means for clients.
type Severity string

// The severities, the worst first. Down and Degraded are also states of /health.
const (
	Down     Severity = "down"     // clients are refused, or due messages wait
	Degraded Severity = "degraded" // clients are served, but the server lacks or loses something
	Warning  Severity = "warning"  // the server is sound, but an application needs attention, or trouble is near
	Note     Severity = "note"     // an operator has set it going
)

// A Finding is one thing that needs attention. Its texts are clauses without a full stop.
type Finding struct {
	Kind     Kind     `json:"kind"`
	Severity Severity `json:"severity"`
	Evidence string   `json:"evidence"`
	Cure     string   `json:"cure"`
	Runbook  string   `json:"runbook"`
	// Group and Topic are set if only that consumer group or topic is concerned.
	Group string `json:"group,omitempty"`
	Topic string `json:"topic,omitempty"`
}
