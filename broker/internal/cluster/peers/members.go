package peers

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// Members remembers the other groups that may hold keys of a topic. It is safe for concurrent use.
type Members struct {
	log   *logstate.Log
	table atomic.Pointer[memberTable] // replaced, never modified

	changing tasks.Lock // guards loaded
	loaded   bool
}

type memberTable struct {
	Topics map[string][]string `json:"topics,omitempty"` // sorted groups
	// Gone are the groups that were drained or forgotten. Nobody waits for such a group until it answers again.
	Gone []string `json:"gone,omitempty"`
}

// NewMembers returns an empty table.
func NewMembers(log *logstate.Log) *Members {
	m := &Members{log: log, changing: tasks.NewLock()}
	m.table.Store(new(memberTable))
	return m
}

// Peek reads the table without waiting. It runs before the broker serves as the master.
func (m *Members) Peek() error {
	table := new(memberTable)
	defer m.table.Store(table)
	return m.log.Peek(logstate.Members, table)
}

// Load makes sure that the table is the last one in the log.
func (m *Members) Load(ctx context.Context) error {
	return m.change(ctx, func(*memberTable) bool { return false })
}

// Of returns the remembered groups of a topic.
func (m *Members) Of(topic string) []string { return m.table.Load().Topics[topic] }

// All returns the set of all remembered groups.
func (m *Members) All() map[string]bool {
	all := make(map[string]bool)
	for _, groups := range m.table.Load().Topics {
		for _, group := range groups {
			all[group] = true
		}
	}
	return all
}

// Any reports whether a group is remembered.
func (m *Members) Any() bool { return len(m.table.Load().Topics) > 0 }

// Left returns the groups that are gone.
func (m *Members) Left() []string { return m.table.Load().Gone }

// Gone reports whether a group has left.
func (m *Members) Gone(group string) bool { return slices.Contains(m.table.Load().Gone, group) }

// Update adds and removes groups of a topic. Added groups are no longer gone.
func (m *Members) Update(ctx context.Context, topic string, add, remove []string) error {
	return m.change(ctx, func(t *memberTable) bool {
		groups := slices.Concat(without(t.Topics[topic], remove...), add)
		slices.Sort(groups)
		groups = slices.Compact(groups)
		if slices.Equal(groups, t.Topics[topic]) {
			return false
		}
		t.Gone = without(t.Gone, add...)
		t.Topics = maps.Clone(t.Topics)
		t.set(topic, groups)
		return true
	})
}

// Forget removes a group from all topics and marks it as gone.
func (m *Members) Forget(ctx context.Context, group string) error {
	return m.change(ctx, func(t *memberTable) bool {
		if slices.Contains(t.Gone, group) {
			return false
		}
		old := t.Topics
		t.Topics = nil
		for topic, groups := range old {
			t.set(topic, without(groups, group))
		}
		t.Gone = append(slices.Clone(t.Gone), group)
		return true
	})
}

// Return notes that a group is no longer gone.
func (m *Members) Return(ctx context.Context, group string) error {
	return m.change(ctx, func(t *memberTable) bool {
		gone := slices.Contains(t.Gone, group)
		t.Gone = without(t.Gone, group)
		return gone
	})
}

func (t *memberTable) set(topic string, groups []string) {
	if t.Topics == nil {
		t.Topics = make(map[string][]string)
	}
	t.Topics[topic] = groups
	if len(groups) == 0 {
		delete(t.Topics, topic)
	}
}

// change lets edit change a shallow copy of the table. The copy takes effect once it is durable.
func (m *Members) change(ctx context.Context, edit func(*memberTable) (changed bool)) error {
	if err := m.changing.Lock(ctx); err != nil {
		return err
	}
	defer m.changing.Unlock()
	if !m.loaded {
		table := new(memberTable)
		if err := m.log.Load(ctx, logstate.Members, table); err != nil {
			return err
		}
		m.table.Store(table)
		m.loaded = true
	}
	table := *m.table.Load()
	if !edit(&table) {
		return nil
	}
	if err := m.log.Save(ctx, logstate.Members, &table); err != nil {
		return err
	}
	m.table.Store(&table)
	return nil
}

func without(groups []string, remove ...string) []string {
	return slices.DeleteFunc(slices.Clone(groups), func(group string) bool { return slices.Contains(remove, group) })
}
