package topic

import (
	"errors"
	"maps"
	"reflect"

	"github.com/wheelmq/wheelmq/remoting"
)

// Replace makes the table and the static topics equal to a master's, and returns the topics that it deleted. The
// system topics that this broker needs stay, and so does the table's own version.
func (t *Table) Replace(master *remoting.TopicConfigWrapper) (deleted []string, err error) {
	rows := t.topics.All()
	for name := range rows {
		rows[name] = nil
	}
	for name, c := range master.TopicConfigTable {
		rows[name] = &c
	}
	t.mu.LockToSave()
	err = t.replaceMappings(master.TopicQueueMappingDetailMap)
	t.mu.UnlockSaved()
	deleted = t.Apply(rows)
	return deleted, errors.Join(err, t.write())
}

// Rows returns the topics by name.
func (t *Table) Rows() map[string]*Config { return t.topics.All() }

// Len returns the number of topics.
func (t *Table) Len() int { return t.topics.Len() }

// Apply takes over logged rows without saving them, and returns the topics that it deleted. A nil row deletes a topic,
// unless that is a system topic.
func (t *Table) Apply(rows map[string]*Config) (deleted []string) {
	t.mu.LockToSave()
	var changed []*Config
	differing := make(map[string]*Config)
	for name, c := range rows {
		switch old := t.GetString(name); {
		case c != nil && (old == nil || !equal(old, c)):
			c.TopicName = name
			differing[name], changed = c, append(changed, c)
		case c == nil && old != nil && t.CheckChange(name) == nil:
			differing[name], deleted = nil, append(deleted, name)
		}
	}
	t.setRows(differing)
	t.advance()
	t.mu.UnlockSaved()
	if len(changed)+len(deleted) > 0 {
		t.notify(changed, deleted)
	}
	return deleted
}

// ApplyMappings takes over and saves logged mappings. A nil one is removed.
func (t *Table) ApplyMappings(rows map[string]*Mapping) error {
	t.mu.LockToSave()
	defer t.mu.UnlockSaved()
	return t.replaceMappings(withRows(t.Mappings(), rows))
}

// Covers returns the argument of the last Snapshot, also from before a restart. ok is false if there was none, or if
// another kind of server has written topics.json since.
func (t *Table) Covers() (logOffset int64, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.covers == nil {
		return 0, false
	}
	return *t.covers, true
}

// Snapshot writes topics.json with the log offset that it and the other tables' files cover.
func (t *Table) Snapshot(logOffset int64) error {
	if err := t.deletions.snapshot(); err != nil {
		return err
	}
	t.mu.Lock()
	t.covers = &logOffset
	t.edits++
	t.mu.Unlock()
	return t.write()
}

// replaceMappings sets all static topics. The caller has called mu.LockToSave.
func (t *Table) replaceMappings(master map[string]*Mapping) error {
	table := make(map[string]*Mapping)
	for name, m := range master {
		if m != nil {
			table[name] = m
		}
	}
	if maps.EqualFunc(table, t.Mappings(), func(a, b *Mapping) bool { return reflect.DeepEqual(a, b) }) {
		return nil
	}
	return t.setMappings(table)
}

// Changes returns a number that grows with every change of a topic or a mapping.
func (t *Table) Changes() int64 {
	return t.DataVersion().Counter + t.mappings.Load().DataVersion.Counter
}
