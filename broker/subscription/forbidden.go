package subscription

import (
	"maps"

	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/model/change"
)

// permRead is the read bit of a topic's permissions.
const permRead int32 = 4

// forbidden holds the denied permission bits by group and topic.
type forbidden map[string]map[string]int32

// Forbids reports whether a group may not read a topic (request code 353). It neither locks nor
// allocates.
func (t *Table) Forbids(group, topicName []byte) bool {
	return (*t.forbidden.Load())[string(group)][string(topicName)]&permRead != 0
}

// Forbid sets whether a group may not read a topic. Neither has to exist.
func (t *Table) Forbid(group, topicName string, forbid bool) error {
	t.mu.LockToSave()
	defer t.mu.UnlockSaved()
	all := *t.forbidden.Load()
	bits := all[group][topicName] &^ permRead
	if forbid {
		bits |= permRead
	}
	if bits == all[group][topicName] {
		return nil
	}
	all = maps.Clone(all)
	topics := maps.Clone(all[group])
	collect.Put(&topics, topicName, bits)
	all[group] = topics
	if bits == 0 {
		delete(topics, topicName)
	}
	if len(topics) == 0 {
		delete(all, group)
	}
	t.forbidden.Store(&all)
	return t.commit(change.Made{Kind: change.Forbidden, Name: group, Row: all[group]})
}

// clearForbidden removes a group's restrictions. The caller holds mu.
func (t *Table) clearForbidden(group string) {
	all := *t.forbidden.Load()
	if all[group] == nil {
		return
	}
	all = maps.Clone(all)
	delete(all, group)
	t.forbidden.Store(&all)
}
