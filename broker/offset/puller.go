package offset

import "github.com/wheelmq/wheelmq/broker/filter"

// SetPuller records, in memory only, the connection from which a group pulls a queue.
func (t *Table) SetPuller(group, topic []byte, queueID int32, connID uint64) {
	t.ref(group, topic, queueID).Pulling(connID, nil)
}

// PullCounts returns how often SetPuller was called for a queue, and how often that changed the connection. Both wrap around.
func (t *Table) PullCounts(group, topic []byte, queueID int32) (pulls, takeovers uint32) {
	p := t.progress(group, topic, queueID)
	return p.pulls, p.takeovers
}

// Puller returns the connection of the last SetPuller, or 0.
func (t *Table) Puller(group, topic []byte, queueID int32) uint64 {
	return t.progress(group, topic, queueID).puller
}

// SetFilter records, in memory only, the filter with which a group has last read a queue. It creates no row.
func (t *Table) SetFilter(group, topic []byte, queueID int32, f *filter.Filter) {
	edit(t, group, topic, queueID, func(p *progress) { p.filter = f })
}

// Filter returns the filter of the last SetFilter, or nil.
func (t *Table) Filter(group, topic []byte, queueID int32) *filter.Filter {
	return t.progress(group, topic, queueID).filter
}

// Begun returns, by group, the topics in which a group has a committed offset or one from RecordStart. It leaves out
// Options.Light.
func (t *Table) Begun() map[string][]string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	topics := make(map[string][]string)
	for _, r := range t.rows {
		if r.begun() {
			topics[r.group] = append(topics[r.group], r.topic)
		}
	}
	return topics
}

func (r *row) begun() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.queues {
		if p.begun() {
			return true
		}
	}
	return false
}

func (p *progress) begun() bool { return p.committed != None || p.start != None }
