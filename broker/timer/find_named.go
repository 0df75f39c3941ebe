package timer

import (
	"fmt"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	wheel "github.com/wheelmq/wheelmq/store/timer"
)

// askNames collects the hints for a name in every topic that has names.
func (l *lookup) askNames(key string) error {
	l.state.mu.Lock()
	topics := slices.Collect(maps.Keys(l.names.table.Load().counts))
	l.state.mu.Unlock()
	for _, topic := range topics {
		t, err := l.names.get(topicKey([]byte(topic), []byte(key)))
		if err != nil {
			return fmt.Errorf("%w: %w", store.ErrNotIndexed, err)
		}
		if t != nil && t.phase != phaseEnded {
			l.take(hint{place{t.id.Wall, t.id.Second}, wheel.Entry{Due: t.dueMs, LogOffset: t.id.CommitLogOffset}})
		}
	}
	return nil
}

// lostItsName reports whether a named message was replaced or ended. Its cancel has none of its keys, so only the table
// of names can tell. A run that is due may wait for its topic although its series has gone on.
func (l *lookup) lostItsName(v *message.View, at place, commitLogOffset int64) bool {
	if !isNamed(v.Properties) || at.second <= l.series.now(at.wall)/1000 {
		return false
	}
	t, err := l.names.waiting(v, commitLogOffset)
	if err != nil {
		l.unread++
	}
	return t == nil && err == nil
}
