package web

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/admin/explain"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/model/compression"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
)

type messageDetail struct {
	admin.Message
	Target    string
	Why       explain.Explanation
	Caveat    string // applies to all of Why
	Story     []event
	Pending   *control.Pending // nil unless it waits
	Delivered string           // the offset ID of the record that can be sent again, or ""
	Shown     shownBody
	Groups    listing[string] // those that Why covers
	Namesakes []admin.Message // the messages with the ID, if the link does not say which it means
}

// An event is one record in the life of a message.
type event struct {
	AtMs int64
	Text string
}

func loadMessage(r *request) (any, error) {
	m, records, err := findMessage(r, r.Get("id"))
	if err != nil {
		return nil, err
	}
	namesakes := admin.Sends(records)
	if len(namesakes) > 1 && r.Get("record") == "" && !message.MeansID(r.Get("id"), m.OffsetMsgID) {
		records = admin.OfSend(records, m)
	} else {
		namesakes = nil
	}
	content := compression.ContentOf(m.Body, m.Compressed)
	m.Body, m.Compressed = nil, content.Format
	d := &messageDetail{Message: m, Target: m.Target(), Story: storyOf(r, records), Shown: showBody(content, r.Get("as"))}
	d.Namesakes = namesakes
	for _, record := range append([]admin.Message{m}, records...) {
		if record.Topic == d.Target && len(records) > 0 {
			d.Delivered = cmp.Or(d.Delivered, record.OffsetMsgID)
		}
	}
	onPage := func(groups []string) []string {
		d.Groups = paginate(r, groups)
		return d.Groups.Rows
	}
	if len(records) == 0 {
		d.Why = explain.Explanation{State: explain.Timer, DueMs: r.instant("due")}
	} else if d.Why, err = explain.RecordsInGroups(r.ctx, r.admin, records, r.NowMs, onPage); err != nil {
		return nil, err
	}
	d.Why, d.Caveat = d.Why.ForPeople()
	named := cmp.Or(r.Get("record"), m.OffsetMsgID)
	d.Pending, err = findPending(r, m.MsgID, r.instant("due"), func(p control.Pending) bool { return p.OffsetMsgID == named })
	if d.Pending == nil && err == nil { // the message may have been moved, or wait for a retry
		dueMs := cmp.Or(d.Why.DueMs, r.instant("due"))
		if d.Why.State == explain.Timer && d.Why.DueMs == 0 {
			dueMs = anyTime
		}
		d.Pending, err = findPending(r, m.MsgID, dueMs, func(p control.Pending) bool {
			return slices.ContainsFunc(records, func(m admin.Message) bool { return m.OffsetMsgID == p.OffsetMsgID })
		})
	}
	return d, err
}

// findMessage returns the message with an ID, and its records in the log. The fields "topic" and "record", an offset ID,
// choose among the messages with that ID.
func findMessage(r *request, id string) (m admin.Message, records []admin.Message, err error) {
	records, err = r.findRecordsOrFirst(id, r.Get("topic"))
	named := cmp.Or(r.Get("record"), id)
	isNamed := func(m admin.Message) bool { return message.MeansID(named, m.OffsetMsgID) }
	if err == nil && named != id && !slices.ContainsFunc(records, isNamed) {
		records, err = r.findRecords(named, "") // the index returns only the newest records
	}
	switch {
	case err == nil:
		if i := slices.IndexFunc(records, isNamed); i < 0 {
			records = readable(r, records)
			m = records[0]
		} else {
			m = records[i]
			records = admin.OfSend(records, m)
		}
		if named != id && m.Target() != m.Origin() {
			m = records[0] // a waiting retry is shown as the message that it repeats
		}
	case errors.Is(err, admin.ErrNotFound):
		// A distant timer outlives its record in the log.
		p, pendingErr := findPending(r, id, r.instant("due"), func(p control.Pending) bool {
			return (named == id || p.OffsetMsgID == named) &&
				slices.Contains([]string{"", p.Topic, p.Properties[message.PropertyRetryTopic]}, r.Get("topic"))
		})
		if p == nil {
			return m, nil, cmp.Or(pendingErr, err)
		}
		m = admin.Message{
			Topic: p.Topic, MsgID: p.MsgID, Tags: p.Tags, Keys: p.Keys, BornMs: p.BornMs, Properties: p.Properties, Body: p.Body,
			Compressed: p.Compressed, OffsetMsgID: p.OffsetMsgID,
		}
	default:
		return m, nil, err
	}
	if !r.Visitor.MayReadMessage(m.Target(), m.Properties) {
		return admin.Message{}, nil, errHidden
	}
	return m, records, nil
}

// readable leaves out the messages of the topics that the visitor may not read, unless nothing would remain.
func readable(r *request, records []admin.Message) []admin.Message {
	own := slices.DeleteFunc(slices.Clone(records), func(m admin.Message) bool { return m.Origin() != "" && !r.Visitor.MayRead(m.Origin()) })
	if len(own) == 0 {
		return admin.OfSend(records, records[0])
	}
	return own
}

// anyTime lets findPending find a paused timer, which has no due time.
const anyTime = -1

// findPending returns the first wanted message with an ID that waits for the given time, or nil.
func findPending(r *request, msgID string, dueMs int64, wanted func(control.Pending) bool) (*control.Pending, error) {
	if dueMs == 0 || msgID == "" {
		return nil, nil
	}
	filter := control.PendingFilter{Key: msgID, Limit: pageSize}
	if dueMs != anyTime {
		filter.FromMs, filter.ToMs = dueMs, dueMs+1
	}
	for {
		page, err := r.view.ListPending(r.ctx, filter)
		if i := slices.IndexFunc(page.Pending, wanted); i >= 0 {
			return &page.Pending[i], err
		}
		if err != nil || page.Next == "" {
			return nil, err
		}
		filter.After = page.Next
	}
}

func storyOf(r *request, records []admin.Message) (story []event) {
	for i := range records {
		m := &records[i]
		if i == 0 {
			story = append(story, event{m.BornMs, r.T("Sent by %s", strings.TrimSuffix(m.BornHost, ":0"))})
		}
		story = append(story, event{m.StoreMs, describe(r, m)})
	}
	return story
}

func describe(r *request, m *admin.Message) string {
	switch {
	case m.Topic == message.TopicSchedule, m.Topic == message.TopicTimer:
		return describeWaiting(r, m)
	case m.Topic == message.TopicTransHalf:
		return r.T("Stored as a half message")
	case m.Topic == message.TopicTransCheckMax:
		return r.T("The transaction was discarded")
	case m.Topic == message.TopicParked:
		return r.T("Parked: %s", r.Server(m.Properties[park.PropertyReason]))
	case topicname.IsDeadLetter(m.Topic):
		return r.T("Moved to the dead-letter queue of %s", strings.TrimPrefix(m.Topic, message.PrefixDLQ))
	case topicname.IsRetry(m.Topic):
		return r.T("Redelivered to %s", retryGroup(m))
	}
	return r.T("Stored in %s, queue %s, offset %s", m.Topic, int(m.QueueID), m.QueueOffset)
}

// retryGroup returns the group of a record in a retry topic. A group's own name may end like that of a pop's retry topic.
func retryGroup(m *admin.Message) string {
	name, _ := topicname.CutRetry(m.Topic)
	pulled := m.Properties[message.PropertyRealTopic] == m.Topic
	if pulled || m.Properties[message.PropertyOriginGroup] == name {
		return topicname.RetryGroup(m.Topic, "")
	}
	return topicname.RetryGroup(m.Topic, m.Origin())
}

func describeWaiting(r *request, m *admin.Message) string {
	due, _ := m.Due(nil)
	at := cmp.Or(r.Format(due, time.DateTime), "?")
	switch change := explain.Change(m); {
	case change != "":
		return r.Event(change)
	case m.Properties[message.PropertyTimerDelUniqKey] != "", timer.RoleOf(m.Properties[message.PropertyPlan]).Cancels:
		return r.T("Canceled")
	case m.ReconsumeTimes > 0:
		return r.T("Consumption failed; retry at %s", at)
	}
	return r.T("Scheduled for %s", at)
}
