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
	t.mu.Lock()
	old := *t.topics.Load()
	table := make(map[string]*Config, len(master.TopicConfigTable))
	var changed []*Config
	for name, c := range master.TopicConfigTable {
		c.TopicName = name
		if table[name] = &c; old[name] == nil || !equal(old[name], &c) {
			changed = append(changed, &c)
		}
	}
	for name, c := range old {
		switch {
		case table[name] != nil:
		case t.CheckChange(name) != nil:
			table[name] = c
		default:
			deleted = append(deleted, name)
		}
	}
	t.topics.Store(&table)
	err = errors.Join(t.replaceMappings(master.TopicQueueMappingDetailMap), t.save())
	t.mu.Unlock()
	if len(changed)+len(deleted) > 0 {
		t.notify(changed, deleted)
	}
	return deleted, err
}

// replaceMappings sets all static topics. The caller holds mu.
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
