package topic

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/change"
	"github.com/wheelmq/wheelmq/remoting"
)

// Mapping holds the logical queues of a static topic. A Mapping returned by a Table must not be modified.
type Mapping = remoting.TopicQueueMappingDetail

const mappingFileName = "topicQueueMapping.json"

// mappingFile is the content of topicQueueMapping.json. It is replaced, never modified.
type mappingFile struct {
	DataVersion remoting.DataVersion `json:"dataVersion"`
	Table       map[string]*Mapping  `json:"topicQueueMappingInfoMap"`
}

func (t *Table) loadMappings() {
	var f mappingFile
	if t.opts.SmallTables != nil {
		if err := t.opts.SmallTables.Load(mappingFileName, &f); err != nil && !errors.Is(err, fs.ErrNotExist) {
			f = mappingFile{}
			t.opts.Log.WithError(err).Error("cannot read topicQueueMapping.json; restore static topics with mqadmin updateStaticTopic -mf")
		}
	}
	maps.DeleteFunc(f.Table, func(_ string, m *Mapping) bool { return m == nil })
	t.mappings.Store(&f)
}

// Mappings returns the static topics by name. The caller must not modify the map.
func (t *Table) Mappings() map[string]*Mapping { return t.mappings.Load().Table }

// setMapping saves and publishes a mapping, or removes it if m is nil. The caller has called mu.LockToSave.
func (t *Table) setMapping(name string, m *Mapping) error {
	if t.Mappings()[name] == m {
		return nil
	}
	if err := t.setMappings(withRows(t.Mappings(), map[string]*Mapping{name: m})); err != nil {
		return err
	}
	t.opts.Journal.Share(change.Made{Kind: change.Mapping, Name: name, Row: m})
	return nil
}

// withRows returns a copy of table with rows, of which a nil one is removed.
func withRows(table, rows map[string]*Mapping) map[string]*Mapping {
	next := make(map[string]*Mapping)
	maps.Copy(next, table)
	maps.Copy(next, rows)
	maps.DeleteFunc(next, func(_ string, m *Mapping) bool { return m == nil })
	return next
}

// setMappings saves and publishes all mappings. The caller has called mu.LockToSave.
func (t *Table) setMappings(table map[string]*Mapping) error {
	version := remoting.DataVersion{Counter: t.mappings.Load().DataVersion.Counter + 1, Timestamp: clock.WallMillis(t.opts.Clock)}
	f := mappingFile{DataVersion: version, Table: table}
	if t.opts.SmallTables != nil {
		if err := t.mu.Unlocked(func() error { return t.opts.SmallTables.Save(mappingFileName, &f) }); err != nil {
			return err
		}
	}
	t.mappings.Store(&f)
	return nil
}

// UpdateStatic creates or replaces a static topic and takes ownership of m. Logical queues that m omits stay. Unless
// force is set, m must be a valid successor of the current mapping.
func (t *Table) UpdateStatic(config Config, m *Mapping, force bool) error {
	if m.Topic != config.TopicName || m.BrokerName != t.opts.Broker {
		return remoting.Errorf(remoting.SystemError, "the mapping is for topic %q on broker %q", m.Topic, m.BrokerName)
	}
	for id, segments := range m.HostedQueues {
		if id < 0 || !validSegments(segments) {
			return remoting.Errorf(remoting.SystemError,
				"logical queue %d: generations and offsets must increase and must not be negative", id)
		}
	}
	var refused error
	_, err := t.change(func() *Config {
		if refused = t.mergeMapping(m, force); refused != nil {
			return nil
		}
		config.Attributes = map[string]string{}
		if old := t.GetString(config.TopicName); old != nil {
			config.Attributes = old.Attributes
		}
		return &config
	})
	return cmp.Or(refused, err)
}

func (t *Table) mergeMapping(m *Mapping, force bool) error {
	queues := make(map[int32][]remoting.QueueSegment)
	if old := t.Mappings()[m.Topic]; old != nil {
		if err := checkSuccessor(old, m); err != nil && !force {
			return err
		}
		maps.Copy(queues, old.HostedQueues)
	}
	maps.Copy(queues, m.HostedQueues)
	m.HostedQueues = queues
	return t.setMapping(m.Topic, m)
}

func validSegments(segments []remoting.QueueSegment) bool {
	previous := remoting.QueueSegment{Gen: -1, LogicOffset: -1}
	for i, s := range segments {
		remapping := i > 0 && i == len(segments)-1 && s.LogicOffset == -1
		if s.QueueID < 0 || s.StartOffset < 0 || s.Gen <= previous.Gen || (s.LogicOffset <= previous.LogicOffset && !remapping) {
			return false
		}
		previous = s
	}
	return len(segments) > 0
}

// checkSuccessor rejects stale and conflicting updates, with RocketMQ's remarks.
func checkSuccessor(old, m *Mapping) error {
	switch {
	case m.Epoch < old.Epoch:
		return remoting.Errorf(remoting.SystemError, "Can't accept data with small epoch %d < %d", m.Epoch, old.Epoch)
	case m.Scope != old.Scope:
		return remoting.Errorf(remoting.SystemError, "Can't accept data with unmatched scope %s != %s", m.Scope, old.Scope)
	case m.Epoch > old.Epoch:
		return nil
	}
	for id, before := range old.HostedQueues {
		after := m.HostedQueues[id]
		if len(before) == 0 || len(after) == 0 {
			return remoting.Errorf(remoting.SystemError, "Cannot accept equal epoch with null data")
		}
		a, b := before[len(before)-1], after[len(after)-1]
		if a.Gen != b.Gen || a.BrokerName != b.BrokerName || a.QueueID != b.QueueID || a.StartOffset != b.StartOffset {
			return remoting.Errorf(remoting.SystemError, "The new leader is different but epoch equal")
		}
	}
	return nil
}

// DropOldestSegments removes the first segment of some logical queues, unless m has been replaced meanwhile.
func (t *Table) DropOldestSegments(m *Mapping, queueIDs []int32) error {
	t.mu.LockToSave()
	defer t.mu.UnlockSaved()
	if t.Mappings()[m.Topic] != m || len(queueIDs) == 0 {
		return nil
	}
	pruned := *m
	pruned.HostedQueues = maps.Clone(m.HostedQueues)
	for _, id := range queueIDs {
		pruned.HostedQueues[id] = m.HostedQueues[id][1:]
	}
	return t.setMapping(m.Topic, &pruned)
}
