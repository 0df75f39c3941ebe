package rig

import "testing"

// Step runs one stage of a scenario as a subtest. Use t.Run for a behaviour that does not depend on earlier ones.
//
// Later steps need the state that this one leaves. So a failure ends the parent test, and a step that -run
// does not select still runs, as a part of the parent.
func Step(t *testing.T, name string, step func(t *testing.T)) {
	t.Helper()
	selected := false
	passed := t.Run(name, func(t *testing.T) {
		selected = true
		step(t)
	})
	if !passed {
		t.FailNow()
	}
	if !selected {
		step(t)
	}
}

// Step is the function Step. While it runs, the Rig's methods report their failures to the subtest.
func (r *Rig) Step(name string, step func(t *testing.T)) {
	r.Helper()
	parent := r.T
	Step(parent, name, func(t *testing.T) {
		r.T = t
		defer func() { r.T = parent }()
		step(t)
	})
}

// Cleanup calls f when the Rig ends, so that what one step opens stays open for the next.
func (r *Rig) Cleanup(f func()) { Cleanup(r.owner, f) }
