package explain

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
)

// history classifies the records of one message. The latest of each kind counts.
type history struct {
	records []admin.Message
	failed  map[string]bool  // the groups of which a retry waits or has waited
	topic   string           // the message's own
	path    []*admin.Message // the records up to the first one in its topic
	visible *admin.Message   // in its topic
	lite    *admin.Message   // in its lite topic, which the resent copy of a lane's hand-over does not enter
	waiting *admin.Message   // delayed and not yet delivered
	recall  *admin.Message   // cancels the waiting record
	ending  *admin.Message   // has removed the waiting record, as the broker says
	half    *admin.Message
	givenUp *admin.Message // a transaction without an answer
	parked  *admin.Message
	retries map[string]*admin.Message // by group: in its retry topic
	earlier map[string]*admin.Message // by group: its last retry before the message was resent to its topic
	dead    map[string]*admin.Message // by group: in its dead letters
	handed  map[string]*admin.Message // by base: the copy that a closed lane has handed over
	lanes   laneFacts
	left    bool // the waiting record is on its way to another broker group
	verdict verdict
}

// A verdict is what the broker says of the waiting record. The records cannot show that: a cancel by timer key has none of
// the message's keys, and a cancel that names the wrong time has no effect.
type verdict uint8

const (
	unknown verdict = iota
	waits
	ended
)

// remover returns the record that has cancelled or replaced the waiting record, or nil.
func (h *history) remover() *admin.Message {
	if h.ending == nil && h.recall != nil && h.verdict != waits && (h.waiting == nil || h.recall.StoreMs >= h.waiting.StoreMs) {
		return h.recall
	}
	return h.ending
}

// hasOnlyAHandOver reports whether all that is left of the message is a closed lane's copy of its first record in the topic.
func (h *history) hasOnlyAHandOver() bool {
	if h.visible == nil || len(h.retries)+len(h.dead)+len(h.failed) > 0 {
		return false
	}
	source, ok := lane.ParseSource([]byte(h.visible.Properties[lane.PropertyLeft]))
	return h.visible.Properties[message.PropertyFor] != "" && ok && string(source.Topic) == h.visible.Topic
}

// reaches reports whether a record of the message is left for a group. A closed lane's copy is only for the lane's base.
func (h *history) reaches(group string) bool {
	if h.visible != nil && h.visible.Properties[message.PropertyFor] == "" {
		return true
	}
	return cmp.Or(h.handed[group], h.dead[group], h.retries[group]) != nil || h.failedGroup() == group
}

// historyOf classifies records, which must be in store order.
func historyOf(records []admin.Message) *history {
	h := &history{
		records: records, failed: make(map[string]bool),
		retries: make(map[string]*admin.Message), dead: make(map[string]*admin.Message), handed: make(map[string]*admin.Message),
		earlier: make(map[string]*admin.Message),
	}
	for i := range records {
		m := &records[i]
		if strings.HasPrefix(m.Properties[message.PropertyJob], message.JobLeft) {
			h.left = h.waiting != nil && h.waiting.Broker == m.Broker
			continue
		}
		h.topic = cmp.Or(h.topic, m.Origin())
		delivered := h.visible != nil
		h.arrived(m)
		h.take(m)
		if !delivered && m != h.recall {
			h.path = append(h.path, m)
		}
	}
	return h
}

// arrived clears waiting if m is its delivered or parked copy.
func (h *history) arrived(m *admin.Message) {
	if w := h.waiting; w != nil && m.ReconsumeTimes == w.ReconsumeTimes &&
		(m.Topic == target(w) || m.Topic == message.TopicParked) {
		if m.Topic == message.TopicParked && m.Properties[park.PropertyTopic] == target(w) {
			delete(h.retries, h.failedGroup()) // the group's offset has passed its previous retry, as if that were consumed
		}
		h.waiting = nil
	}
}

// target returns the real topic of a waiting record.
func target(m *admin.Message) string { return m.Properties[message.PropertyRealTopic] }

func (h *history) take(m *admin.Message) {
	switch topic := m.Topic; {
	case topic == message.TopicSchedule, topic == message.TopicTimer:
		h.takeWaiting(m)
	case topic == message.TopicTransHalf:
		h.half = m
		if h.givenUp != nil && h.givenUp.CommitLogOffset < m.CommitLogOffset {
			h.givenUp = nil // its checks were restarted
		}
		h.setTopic(target(m))
	case topic == message.TopicTransCheckMax:
		h.givenUp = m
	case topic == message.TopicParked:
		h.parked = m
		h.setTopic(m.Properties[park.PropertyTopic])
	case topicname.IsRetry(topic):
		h.retries[h.groupOf(m)] = m
		delete(h.dead, h.groupOf(m)) // it was sent back
	case topicname.IsDeadLetter(topic):
		h.dead[h.groupOf(m)] = m
	case topicname.Is(topic, topicname.Internal):
	case m.Properties[message.PropertyFor] != "":
		h.handed[m.Properties[message.PropertyFor]] = m
		h.visible = cmp.Or(h.visible, m) // the original may have expired
		h.setTopic(topic)
	default:
		h.visible, h.parked = m, nil
		h.lite = cmp.Or(inLite(m), h.lite)
		if _, source, resent := strings.Cut(m.Properties[message.PropertyJob], ":"); resent {
			maps.Copy(h.earlier, h.retries)
			clear(h.retries) // every group starts anew with this copy
			clear(h.handed)
			maps.DeleteFunc(h.dead, func(_ string, letter *admin.Message) bool {
				return strconv.FormatInt(letter.CommitLogOffset, 10) == source
			})
		} else if m.LiteTopic != "" {
			clear(h.dead) // a lite group gets its dead letters back this way, and only a job's copy names its source
		}
		h.setTopic(topic)
	}
}

func (h *history) takeWaiting(m *admin.Message) {
	if m.Properties[message.PropertyTimerDelUniqKey] != "" {
		h.recall = m
		h.setTopic(target(m))
		return
	}
	if sup, ok := message.ParseSupersedes([]byte(m.Properties[message.PropertySupersedes])); ok && sup.Generation == 0 {
		h.recall = m
		return
	}
	if m.Properties[message.PropertyJob] != "" {
		h.recall = nil // a job undid the cancel
	}
	h.waiting, h.left = m, false
	if group := h.failedGroup(); group != "" {
		h.failed[group] = true
	}
	h.setTopic(target(m))
}

// setTopic records the message's real topic.
func (h *history) setTopic(topic string) {
	if topic != "" && !topicname.IsRetry(topic) {
		h.topic = topic
	}
}

// groupOf returns the group of a retry or dead letter.
func (h *history) groupOf(m *admin.Message) string {
	if group, dead := topicname.CutDeadLetter(m.Topic); dead {
		return group
	}
	// A message, or a retry that a client has written, may carry a producer's ORIGIN_GROUP.
	if group := m.Properties[message.PropertyOriginGroup]; group != "" && topicname.MayBeRetryOf(m.Topic, group) {
		return group
	}
	return topicname.RetryGroup(m.Topic, h.topic)
}

// recordsOf returns the records without the waiting retries of other groups.
func (h *history) recordsOf(group string) []admin.Message {
	return slices.DeleteFunc(slices.Clone(h.records), func(m admin.Message) bool {
		owner := topicname.RetryGroup(target(&m), h.topic)
		return (m.Topic == message.TopicSchedule || m.Topic == message.TopicTimer) && owner != "" && owner != group
	})
}

// failedGroup returns the group of a waiting retry, or "".
func (h *history) failedGroup() string {
	if h.waiting == nil {
		return ""
	}
	return topicname.RetryGroup(target(h.waiting), h.topic)
}
