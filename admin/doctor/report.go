package doctor

import (
	"slices"

	"github.com/wheelmq/wheelmq/internal/model/finding"
)

// Fault names what is wrong.
type Fault string

// The faults that Examine distinguishes. The kind of any other finding that stops clients is a fault too.
const (
	None           Fault = ""
	NotResolved    Fault = "name-not-resolved"
	NameServerDown Fault = "name-server-down"
	WrongPort      Fault = "wrong-port"
	NotRegistered  Fault = "broker-not-registered"
	Unreachable    Fault = "advertised-address-unreachable"
	TopicMissing   Fault = "topic-missing"
	TopicInDoubt   Fault = "topic-in-doubt" // only a group that is down may have it
	NoSends        Fault = "no-group-takes-sends"
	TopicNotUsable Fault = "topic-not-usable" // its queues may not be read or written
	WrongBinding   Fault = "wrong-binding"    // the group is a lite group that cannot read the topic
	WrongKey       Fault = "wrong-key"
	NoPermission   Fault = "permission-missing"
	NoMaster       Fault = "no-master"
	NotWritable    Fault = "master-not-writable"
	ClockOff       Fault = "clock-off"
)

// Step is the result of one check.
type Step struct {
	OK      bool   `json:"ok"`
	Says    string `json:"says"`
	Warning bool   `json:"warning,omitempty"` // clients are served, but something needs attention
	Command string `json:"command,omitempty"` // within Says, as in replica.Problem
	Finding bool   `json:"finding,omitempty"` // the step repeats one of Report.Findings

	fault Fault
}

// Report is the result of Examine.
type Report struct {
	Fault    Fault  `json:"fault"`
	Sentence string `json:"sentence"` // the diagnosis and the remedy
	Steps    []Step `json:"steps"`
	// Findings are those of the cluster, as far as they concern the examined topic and consumer group.
	Findings []finding.Finding `json:"findings,omitempty"`
	// WithoutMaster names the broker groups that take no messages.
	WithoutMaster []string `json:"withoutMaster,omitempty"`
}

func (r *Report) ok(says string) { r.Steps = append(r.Steps, Step{OK: true, Says: says}) }

func (r *Report) warn(says string) {
	r.Steps = append(r.Steps, Step{OK: true, Says: says, Warning: true})
}

// fail records a fault. The first one becomes the diagnosis, because it may cause the later ones.
func (r *Report) fail(fault Fault, says string) {
	r.Steps = append(r.Steps, Step{Says: says, fault: fault})
	if r.Fault == None {
		r.Fault, r.Sentence = fault, says
	}
}

// found records a finding, which is only a warning if the fault is None.
func (r *Report) found(f finding.Finding, fault Fault) {
	r.Findings = append(r.Findings, f)
	if says := f.Text() + ": " + f.Cure; fault == None {
		r.warn(says)
	} else {
		r.fail(fault, says)
	}
	step := &r.Steps[len(r.Steps)-1]
	step.Finding, step.Command = true, f.Command
}

// explain makes a finding the diagnosis, and removes the failed steps that only describe its effects.
func (r *Report) explain(f finding.Finding, effects ...Fault) {
	r.Steps = slices.DeleteFunc(r.Steps, func(s Step) bool { return !s.Finding && slices.Contains(effects, s.fault) })
	if slices.Contains(effects, r.Fault) { // the fault stays, because scripts may depend on it
		r.Sentence = f.Text() + ": " + f.Cure
	}
}
