package fault

import (
	"fmt"

	"github.com/wheelmq/wheelmq/internal/base/collect"
)

// The affected parts of the server poll the methods in this file.

// first returns the oldest active rule with the action, or nil.
func (r *Rules) first(a action) *Fault {
	return collect.First(*r.list.Load(), func(f *Fault) bool { return f.action == a && f.active() })
}

// NoSpace returns an error while a DiskFull rule is active.
func (r *Rules) NoSpace() error {
	if f := r.first(diskFull); f != nil {
		return fmt.Errorf("(fault rule %s)", f.rule.ID)
	}
	return nil
}

// NoSync returns an error while an FsyncFails rule is active.
func (r *Rules) NoSync() error {
	if f := r.first(fsyncFails); f != nil {
		return fmt.Errorf("input/output error (fault rule %s)", f.rule.ID)
	}
	return nil
}

// Broken counts a store failure.
func (r *Rules) Broken() { r.hitFirst(fsyncFails) }

// BrokerMissing reports whether a name server reply must omit this instance's broker, and counts the hit. topic is
// empty for replies that concern no topic.
func (r *Rules) BrokerMissing(topic string) bool {
	for _, f := range *r.list.Load() {
		if f.action == brokerMissing && (f.rule.Topic == "" || f.rule.Topic == topic) && f.hit() {
			return true
		}
	}
	return false
}

// Stalled returns why due messages are withheld, or "" if they are not.
func (r *Rules) Stalled() string {
	if f := r.first(schedulerStalled); f != nil {
		return "by fault rule " + f.rule.ID
	}
	return ""
}

// Withheld counts that due messages were withheld.
func (r *Rules) Withheld() { r.hitFirst(schedulerStalled) }

func (r *Rules) hitFirst(a action) {
	for _, f := range *r.list.Load() {
		if f.action == a && f.hit() {
			return
		}
	}
}
