package offset

type clearedQueue struct {
	topic string
	id    int32
}

// SetOrigin records, in memory only, that a test has cleared a queue up to an offset.
func (t *Table) SetOrigin(topic string, queueID int32, offset int64) {
	t.origins.Store(clearedQueue{topic, queueID}, offset)
}

// IsOrigin reports whether an offset is 0 or that of SetOrigin. Consumers treat a queue that starts there like one that has never
// lost a message.
func (t *Table) IsOrigin(topic string, queueID int32, offset int64) bool {
	if offset == 0 {
		return true
	}
	origin, cleared := t.origins.Load(clearedQueue{topic, queueID})
	return cleared && origin.(int64) == offset
}
