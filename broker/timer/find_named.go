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
		if err := l.askName(topic, key); err != nil {
			return err
		}
	}
	return nil
}

// askName takes the hint for the message that has a name now.
func (l *lookup) askName(topic, key string) error {
	t, err := l.names.get(topicKey([]byte(topic), []byte(key)))
	if err != nil {
		return fmt.Errorf("%w: %w", store.ErrNotIndexed, err)
	}
	if t != nil && t.phase != phaseEnded {
		l.take(hint{place{t.id.Wall, t.id.Second}, wheel.Entry{Due: t.dueMs, LogOffset: t.id.CommitLogOffset}})
	}
	return nil
}

// seriesSend is what all runs of a series share. The times tell it from a series that has replaced it.
type seriesSend struct {
	topic, key      string
	takenMs, bornMs int64
}

func seriesSendOf(v *message.View) (send seriesSend, ok bool) {
	p, named := planOf(v.Properties)
	if !named || p.rule == "" {
		return send, false
	}
	return seriesSend{
		topic: string(message.PropertyValue(v.Properties, message.PropertyRealTopic)),
		key:   string(message.PropertyValue(v.Properties, message.PropertyTimerName)), takenMs: p.taken, bornMs: v.BornTimestamp,
	}, true
}

// noteSeries remembers the series of a matching record, because each later run has IDs of its own.
func (l *lookup) noteSeries(v *message.View, commitLogOffset int64) {
	if send, ok := seriesSendOf(v); ok && l.continues && l.matches(v, commitLogOffset) {
		l.matched[send] = true
	}
}

// askSeries collects the hints for the pending runs of the noted series.
func (l *lookup) askSeries() error {
	for send := range l.matched {
		if err := l.askName(send.topic, send.key); err != nil {
			return err
		}
	}
	return nil
}

func (l *lookup) ofMatchedSeries(v *message.View) bool {
	send, ok := seriesSendOf(v)
	return ok && l.matched[send]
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
