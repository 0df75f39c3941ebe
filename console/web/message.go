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
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/message"
)

type messageDetail struct {
	admin.Message
	Target    string
	Why       explain.Explanation
	Story     []event
	Pending   *control.Pending // nil unless it waits
	Delivered string           // the offset ID of the record that can be sent again, or ""
	Shown     shownBody
	Groups    listing[string] // those that Why covers
}

// An event is one record in the life of a message.
type event struct {
	AtMs int64
	Text string
}

func loadMessage(r *request) (any, error) {
	m, records, err := findMessage(r)
	if err != nil {
		return nil, err
	}
	d := &messageDetail{Message: m, Target: targetOf(&m), Story: storyOf(r, records), Shown: showBody(m.Body, r.Get("as"))}
	for _, record := range append([]admin.Message{m}, records...) {
		if record.Topic == d.Target {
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
	for _, dueMs := range []int64{r.instant("due"), d.Why.DueMs} {
		if d.Pending, err = findPending(r, m.MsgID, dueMs); d.Pending != nil || err != nil {
			break
		}
	}
	return d, err
}

// findMessage returns the message that the field "id" names, and its records in the log.
func findMessage(r *request) (m admin.Message, records []admin.Message, err error) {
	return findMessageByID(r, r.Get("id"))
}

func findMessageByID(r *request, id string) (m admin.Message, records []admin.Message, err error) {
	records, err = r.findRecordsOrFirst(id, r.Get("topic"))
	switch {
	case err == nil:
		m = records[max(0, slices.IndexFunc(records, func(m admin.Message) bool { return message.MeansID(id, m.OffsetMsgID) }))]
	case errors.Is(err, admin.ErrNotFound):
		// A distant timer outlives its record in the log.
		p, pendingErr := findPending(r, id, r.instant("due"))
		if p == nil {
			return m, nil, cmp.Or(pendingErr, err)
		}
		m = admin.Message{
			Topic: p.Topic, MsgID: p.MsgID, Tags: p.Tags, Keys: p.Keys, BornMs: p.BornMs, Properties: p.Properties, Body: p.Body,
			Compressed: p.Compressed,
		}
	default:
		return m, nil, err
	}
	if !r.Visitor.MayRead(targetOf(&m)) {
		return admin.Message{}, nil, errHidden
	}
	m.Decompress()
	return m, records, nil
}

// findPending returns the message if it waits for the given time, or nil.
func findPending(r *request, msgID string, dueMs int64) (*control.Pending, error) {
	if dueMs == 0 || msgID == "" {
		return nil, nil
	}
	page, err := r.operator.ListPending(r.ctx, control.PendingFilter{Key: msgID, FromMs: dueMs, ToMs: dueMs + 1, Limit: 1})
	if len(page.Pending) == 0 {
		return nil, err
	}
	return &page.Pending[0], err
}

// targetOf returns the topic of a record, or the one that it is bound for.
func targetOf(m *admin.Message) string {
	switch m.Topic {
	case message.TopicSchedule, message.TopicTimer, message.TopicTransHalf, message.TopicTransCheckMax:
		return m.Properties[message.PropertyRealTopic]
	case message.TopicParked:
		return m.Properties[park.PropertyTopic]
	}
	return m.Topic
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
		return r.T("Prepared in a transaction")
	case m.Topic == message.TopicTransCheckMax:
		return r.T("The transaction was given up")
	case m.Topic == message.TopicParked:
		return r.T("Parked: %s", r.Server(m.Properties[park.PropertyReason]))
	case strings.HasPrefix(m.Topic, message.PrefixDLQ):
		return r.T("Became a dead letter of %s", strings.TrimPrefix(m.Topic, message.PrefixDLQ))
	case strings.HasPrefix(m.Topic, message.PrefixRetry):
		return r.T("Offered again to %s", strings.TrimPrefix(m.Topic, message.PrefixRetry))
	}
	return r.T("Stored in %s, queue %s, offset %s", m.Topic, int(m.QueueID), m.QueueOffset)
}

func describeWaiting(r *request, m *admin.Message) string {
	due, _ := m.Due(nil)
	at := cmp.Or(r.Format(due, time.DateTime), "?")
	replaced, replaces := message.ParseSupersedes([]byte(m.Properties[message.PropertySupersedes]))
	switch {
	case replaces && replaced.Generation == 0, m.Properties[message.PropertyTimerDelUniqKey] != "":
		return r.T("Cancelled")
	case replaces:
		return r.T("Moved to %s", at)
	case m.ReconsumeTimes > 0:
		return r.T("Consumption failed; retry at %s", at)
	}
	return r.T("Scheduled for %s", at)
}
