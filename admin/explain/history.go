package explain

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
)

// A kind is what a record has done to its message.
type kind uint8

const (
	ignored kind = iota
	stored       // in its topic
	resent       // to its topic, by a job
	handed       // to its base, by a closed lane
	retried      // in a retry topic
	deadLettered
	parked
	delayed // until its first delivery or a retry
	recalled
	moved     // to another broker group, while it was delayed
	prepared  // as a half message
	discarded // with its transaction, which got no answer
)

// An event is a classified record.
type event struct {
	*admin.Message
	kind  kind
	group string // the consumer group that it is addressed to; "" means all
	lane  string // the group of the closed lane that has handed it over or parked it
}

func kindOf(m *admin.Message) kind {
	job := m.Properties[message.PropertyJob]
	switch topic := m.Topic; {
	case strings.HasPrefix(job, message.JobLeft):
		return moved // although it looks like a cancel
	case topic == message.TopicSchedule, topic == message.TopicTimer:
		sup, supersedes := message.ParseSupersedes([]byte(m.Properties[message.PropertySupersedes]))
		if m.Properties[message.PropertyTimerDelUniqKey] != "" || (supersedes && sup.Generation == 0) {
			return recalled
		}
		return delayed
	case topic == message.TopicTransHalf:
		return prepared
	case topic == message.TopicTransCheckMax:
		return discarded
	case topic == message.TopicParked:
		return parked
	case topicname.IsRetry(topic):
		return retried
	case topicname.IsDeadLetter(topic):
		return deadLettered
	case topicname.Is(topic, topicname.Internal):
		return ignored
	case m.Properties[message.PropertyFor] != "":
		return handed
	case strings.Contains(job, ":"):
		return resent
	}
	return stored
}

// eventOf classifies the next record of the message.
func (h *history) eventOf(m *admin.Message) event {
	e := event{Message: m, kind: kindOf(m)}
	if e.kind != moved {
		h.topic = cmp.Or(h.topic, m.Origin())
	}
	switch topic := m.Target(); {
	case e.kind == deadLettered:
		e.group, _ = topicname.CutDeadLetter(topic)
	case topicname.IsRetry(topic):
		e.group = topicname.RetryGroup(topic, h.topic)
		// A message, or a retry that a client has written, may carry a producer's ORIGIN_GROUP.
		if group := m.Properties[message.PropertyOriginGroup]; e.kind == retried && group != "" && topicname.MayBeRetryOf(topic, group) {
			e.group = group
		}
	case e.kind == handed:
		e.group, h.topic = m.Properties[message.PropertyFor], topic
	case e.kind != ignored && e.kind != moved && e.kind != discarded:
		h.topic = cmp.Or(topic, h.topic)
	}
	if source, ok := lane.ParseSource([]byte(m.Properties[lane.PropertyLeft])); ok && (e.kind == handed || e.kind == parked) {
		e.lane = string(source.Group)
	}
	return e
}

// target returns the real topic of a waiting record.
func target(m *admin.Message) string { return m.Properties[message.PropertyRealTopic] }

// history has the events of one message, and what they mean for all groups alike. The latest of each kind counts.
type history struct {
	wait    // for its first delivery, or the latest retry of any group
	events  []event
	topic   string           // the message's own
	path    []*admin.Message // the records up to the first one in its topic
	visible *admin.Message   // in its topic
	lite    *admin.Message   // in its lite topic, which the resent copy of a lane's hand-over does not enter
	half    *admin.Message
	givenUp *admin.Message // a transaction without an answer
	parked  *admin.Message
	lanes   laneFacts
}

// historyOf classifies records, which must be in store order.
func historyOf(records []admin.Message) *history {
	h := new(history)
	for i := range records {
		h.take(h.eventOf(&records[i]))
	}
	return h
}

func (h *history) take(e event) {
	h.events = append(h.events, e)
	h.wait.take(e)
	if h.visible == nil && e.kind != recalled && e.kind != moved {
		h.path = append(h.path, e.Message)
	}
	switch m := e.Message; e.kind {
	case prepared:
		h.half = m
		if h.givenUp != nil && h.givenUp.CommitLogOffset < m.CommitLogOffset {
			h.givenUp = nil // its checks were restarted
		}
	case discarded:
		h.givenUp = m
	case parked:
		h.parked = m
	case handed:
		h.visible = cmp.Or(h.visible, m) // the original may have expired
	case stored, resent:
		h.visible, h.parked = m, nil
		h.lite = cmp.Or(inLite(m), h.lite)
	}
}

// hasOnlyAHandOver reports whether all that is left of the message is a closed lane's copy of its first record in the topic.
func (h *history) hasOnlyAHandOver() bool {
	if h.visible == nil || h.visible.Properties[message.PropertyFor] == "" || len(h.failedGroups()) > 0 {
		return false
	}
	source, ok := lane.ParseSource([]byte(h.visible.Properties[lane.PropertyLeft]))
	return ok && string(source.Topic) == h.visible.Topic
}

// failedGroups returns the sorted names of the groups that have a retry or a dead letter, or for which a retry has waited.
func (h *history) failedGroups() (groups []string) {
	for _, e := range h.events {
		groups = append(groups, e.group)
	}
	slices.Sort(groups)
	return slices.DeleteFunc(slices.Compact(groups), func(group string) bool {
		v := h.replay(group)
		return group == "" || (!v.failed && v.retry == nil && v.dead == nil)
	})
}

// reaches reports whether a record of the message is left for a group. A closed lane's copy is only for the lane's base.
func (h *history) reaches(v *view) bool {
	return cmp.Or(v.dead, v.waiting, v.retry, v.handed) != nil || (h.visible != nil && h.visible.Properties[message.PropertyFor] == "")
}

// A wait follows a delayed record until it is delivered, parked or removed.
type wait struct {
	waiting *admin.Message // delayed and not yet delivered
	recall  *admin.Message // cancels the waiting record
	ending  *admin.Message // has removed the waiting record, as the broker says
	left    bool           // the waiting record is on its way to another broker group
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

// take applies an event. A verdict concerns one record on one broker, so it lapses when the message goes on from there.
func (w *wait) take(e event) {
	switch {
	case e.kind == recalled:
		w.recall = e.Message
	case e.kind == moved: // the clocks of two brokers may put the arrival first
		*w = wait{waiting: w.waiting, recall: w.recall, left: w.waiting != nil && w.waiting.Broker == e.Broker}
	case e.kind == delayed && e.Properties[message.PropertyJob] != "": // a job undid the cancel
		*w = wait{waiting: e.Message}
	case e.kind == delayed:
		*w = wait{waiting: e.Message, recall: w.recall}
	case w.endsWith(e):
		*w = wait{recall: w.recall}
	}
}

// endsWith reports whether e is the delivered or parked copy of the waiting record.
func (w *wait) endsWith(e event) bool {
	return w.waiting != nil && e.ReconsumeTimes == w.waiting.ReconsumeTimes && (e.kind == parked || e.Topic == target(w.waiting))
}

// remover returns the record that has cancelled or replaced the waiting record, or nil.
func (w *wait) remover() *admin.Message {
	if w.ending == nil && w.recall != nil && w.verdict != waits && (w.waiting == nil || w.recall.StoreMs >= w.waiting.StoreMs) {
		return w.recall
	}
	return w.ending
}

// isRemoved reports whether the broker has confirmed that the remover took effect.
func (w *wait) isRemoved() bool { return w.verdict == ended && w.remover() != nil }

// A view is the history as one consumer group has it. The group is at the first that it has of dead, waiting, retry and handed,
// and otherwise at the record in the topic.
type view struct {
	wait    // for its next retry
	group   string
	failed  bool           // a retry waits or has waited
	resent  bool           // to its topic, since the group's last failure
	dead    *admin.Message // in its dead letters
	retry   *admin.Message // in its retry topic
	handed  *admin.Message // the copy that a closed lane has handed to it
	earlier *admin.Message // its last retry before the message was resent to its topic

	parkedRetry *admin.Message // until it is redriven, or the group gets another retry

	// What the group did with the message when it was a closing lane.
	handedOver *admin.Message
	parking    event // in place of its retry, until that is redriven to the base
}

// replay folds the events into the view of one group.
func (h *history) replay(group string) *view {
	v := &view{group: group}
	for _, e := range h.events {
		v.take(e)
	}
	return v
}

func (v *view) take(e event) {
	own, asLane := e.group == v.group, e.lane == v.group
	if own && e.kind == parked && v.endsWith(e) {
		v.retry = nil // the group's offset has passed its previous retry, as if that were consumed
		v.parkedRetry = e.Message
	} else if own && (e.kind == retried || e.kind == delayed) {
		v.parkedRetry = nil
	}
	// Groups fail independently and count their retries alike, so what happens to one group's retry must not end another's
	// wait. Any retry may, because it is matched by its topic.
	if own || asLane || e.kind == retried || (e.group == "" && e.kind != delayed) {
		v.wait.take(e)
	}
	switch m := e.Message; {
	case e.kind == resent: // every group starts again with this copy, but only one has got its dead letter back
		*v = view{wait: v.wait, group: v.group, failed: v.failed, resent: true, dead: v.dead, earlier: cmp.Or(v.retry, v.earlier)}
		_, source, _ := strings.Cut(m.Properties[message.PropertyJob], ":")
		if v.dead != nil && strconv.FormatInt(v.dead.CommitLogOffset, 10) == source {
			v.dead = nil
		}
	case e.kind == stored:
		v.parking = event{}
		if m.LiteTopic != "" {
			v.dead = nil // a lite group gets its dead letters back this way, and only a job's copy names its source
		}
	case own && e.kind == delayed:
		v.failed = true
		v.resent = v.resent && !isSend(m) // an operator only moves the retry of an earlier failure
	case own && e.kind == retried:
		v.retry = m
		v.dead, v.handedOver = nil, nil // a dead letter may be resent, even to a lane that has reopened
	case own && e.kind == deadLettered:
		v.dead = m
	case own && e.kind == handed:
		v.handed = m
	case asLane && e.kind == handed:
		v.handedOver = m
	case asLane && e.kind == parked && v.retry != nil:
		v.parking = e
	case e.kind == retried && e.group == v.parking.group:
		v.parking = event{}
	}
}
