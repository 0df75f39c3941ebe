package topic

import (
	"sync/atomic"

	"github.com/wheelmq/wheelmq/internal/base/rowmap"
	"github.com/wheelmq/wheelmq/internal/model/ttl"
	"github.com/wheelmq/wheelmq/remoting"
)

const messageTTL = "message.ttl"

// refuseMessageTTL refuses message.ttl for a topic in which it would have no effect.
func refuseMessageTTL(name string, attributes map[string]string) error {
	if _, derived := GroupOf(name); !derived || attributes[messageTTL] == "" {
		return nil
	}
	return remoting.Errorf(remoting.SystemError,
		"%s cannot have %s: a retry has that of its original topic, and a dead letter does not expire", name, messageTTL)
}

// lives holds the message.ttl of the topics that have one, in ms.
type lives struct {
	byTopic rowmap.Map[int64]
	changes atomic.Int64
}

// follow takes the changed rows of the table; nil is a deleted one.
func (l *lives) follow(rows map[string]*Config) {
	changed := make(map[string]*int64)
	for name, config := range rows {
		var ms *int64
		if config != nil && config.Attributes[messageTTL] != "" {
			if parsed, err := ttl.Parse(config.Attributes[messageTTL]); err == nil {
				ms = &parsed
			}
		}
		if ms != nil || l.byTopic.Get(name) != nil {
			changed[name] = ms
		}
	}
	if len(changed) > 0 {
		l.byTopic.SetAll(changed)
		l.changes.Add(1)
	}
}

// AnyMessageTTL reports whether a topic has the attribute message.ttl.
func (t *Table) AnyMessageTTL() bool { return t.lives.byTopic.Len() > 0 }

// MessageTTLChanges grows whenever the message.ttl of a topic may have changed.
func (t *Table) MessageTTLChanges() int64 { return t.lives.changes.Load() }

// MessageTTL returns a topic's message.ttl in ms, or 0.
func (t *Table) MessageTTL(name []byte) int64 {
	if !t.AnyMessageTTL() {
		return 0
	}
	if ms := t.lives.byTopic.Lookup(name); ms != nil {
		return *ms
	}
	return 0
}
