package offset

// AddedLater reports whether a queue was added to its topic after a group had begun to consume that topic.
func (t *Table) AddedLater(group, topic []byte, queueID int32) bool {
	r := find(t, group, topic)
	if r == nil || t.opts.Queues == nil || !r.begun() {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return queueID >= r.firstAdded
}

// BegunIn returns the groups that have a committed offset or a start offset in a topic, in no order.
func (t *Table) BegunIn(topic string) (groups []string) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, r := range t.byTopic.Of(topic) {
		if r.begun() {
			groups = append(groups, r.group)
		}
	}
	return groups
}

// addFirstAdded saves row.firstAdded unless the row's offsets imply it. They do once the group has reached all queues,
// so the member is usually absent. r.mu is held.
func (f *file) addFirstAdded(r *row, implied int32) {
	for p := r.queues[r.firstAdded]; p != nil && p.begun(); p = r.queues[r.firstAdded] {
		r.firstAdded++
	}
	if implied > 0 && r.firstAdded != implied {
		f.FirstAdded[r.key] = r.firstAdded
	}
}

// firstAdded returns row.firstAdded. By default, and so in the files of RocketMQ and of older releases, the added
// queues are those beyond the last one that the file mentions.
func (f *file) firstAdded(key string) (first int32) {
	if saved, ok := f.FirstAdded[key]; ok {
		return saved
	}
	for _, offsets := range [...]byQueue{f.OffsetTable, f.Starts} {
		for queueID := range offsets[key] {
			first = max(first, queueID+1)
		}
	}
	return first
}
