package explain

import (
	"context"
	"fmt"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/internal/model/author"
	"github.com/wheelmq/wheelmq/message"
)

// timerKey returns the key of a keyed timer's record, or "". A copy has only inherited the property.
func timerKey(m *admin.Message) string {
	if m.Properties[message.PropertyPlan] == "" {
		return ""
	}
	return m.Properties[message.PropertyTimerName]
}

func roleOf(m *admin.Message) timer.Role { return timer.RoleOf(m.Properties[message.PropertyPlan]) }

// isSend reports whether a delayed record is the first of its message.
func isSend(m *admin.Message) bool {
	return m.Properties[message.PropertySupersedes]+m.Properties[message.PropertyJob] == ""
}

// isRestore reports whether a job has written a delayed record to undo a cancel.
func isRestore(m *admin.Message) bool {
	job := m.Properties[message.PropertyJob]
	return m.Topic == message.TopicTimer && job != "" && strings.Count(job, ":") < 2 && m.Properties[message.PropertySupersedes] == ""
}

// standsFor returns the ID of the message for which a broker has written a cancel, or "".
func standsFor(m *admin.Message) string {
	if id, ok := strings.CutPrefix(m.Properties[author.Property], author.Message); ok {
		return id
	}
	if id, ok := strings.CutSuffix(m.MsgID, author.CancelSuffix); ok && roleOf(m).Cancels && !strings.HasSuffix(id, author.CommitSuffix) {
		return id
	}
	return ""
}

// byWhom names the cause of a record that cancels or changes a message.
func byWhom(m *admin.Message) string {
	mark, producer := m.Properties[author.Property], strings.TrimSuffix(m.BornHost, ":0")
	job, _, _ := strings.Cut(m.Properties[message.PropertyJob], ":")
	switch {
	case job != "":
		return "by job " + job
	case strings.HasPrefix(mark, author.Request):
		return "by a request from " + mark[len(author.Request):]
	case standsFor(m) != "":
		return "by message " + standsFor(m)
	case mark == author.Series:
		return "by its own schedule"
	case !isSend(m):
		return "by an unknown cause"
	case m.MsgID == m.Properties[message.PropertyTimerDelUniqKey]:
		return "by a recall from " + producer
	}
	id, copied := strings.CutSuffix(strings.TrimSuffix(m.MsgID, author.CancelSuffix), author.CommitSuffix)
	if !copied {
		id = m.MsgID
	}
	return fmt.Sprintf("by message %s from %s", id, producer)
}

// endedBy says what the record m has done to the message that m removes.
func endedBy(m *admin.Message) string {
	role, at := roleOf(m), instant(m.StoreMs)
	switch keyed := isSend(m) && timerKey(m) != ""; {
	case keyed && role.TakeOver:
		return fmt.Sprintf("was replaced at %s %s, which took over its scheduled run", at, byWhom(m))
	case keyed && !role.Cancels, standsFor(m) != "":
		return fmt.Sprintf("was replaced at %s %s", at, byWhom(m))
	}
	return fmt.Sprintf("was cancelled at %s %s", at, byWhom(m))
}

// Change describes a record that has cancelled, moved, paused or restored its message. For any other it returns "".
func Change(m *admin.Message) string {
	job, at := strings.SplitN(m.Properties[message.PropertyJob], ":", 3), instant(m.StoreMs)
	sup, supersedes := message.ParseSupersedes([]byte(m.Properties[message.PropertySupersedes]))
	dueMs, _ := m.Due(nil)
	switch {
	case m.Topic != message.TopicTimer, isSend(m):
		return ""
	case len(job) == 3 && supersedes:
		return fmt.Sprintf("was transferred from %s to %s at %s", m.Broker, job[2], at)
	case len(job) == 3:
		return fmt.Sprintf("arrived on %s at %s", m.Broker, at)
	case isRestore(m):
		return fmt.Sprintf("was restored at %s %s", at, byWhom(m))
	case sup.Generation == 0:
		return endedBy(m)
	case m.Properties[message.PropertyTimerPaused] != "":
		return fmt.Sprintf("was paused at %s %s", at, byWhom(m))
	case dueMs <= m.StoreMs+1: // a due time is rounded up
		return fmt.Sprintf("was triggered early at %s %s", at, byWhom(m))
	}
	return fmt.Sprintf("was rescheduled to %s at %s %s", instant(dueMs), at, byWhom(m))
}

// noteTimer adds the message's timer key, its place in its series and its changes.
func (e *Explanation) noteTimer(events []event) {
	for _, event := range events {
		m := event.Message
		if says := Change(m); says != "" && says != e.Sentence {
			e.Changes = append(e.Changes, says)
		}
		if key := timerKey(m); key != "" {
			e.TimerKey, e.Run = key, ""
			if run := m.Properties[message.PropertyTimerRun]; roleOf(m).LastRun {
				e.Run = fmt.Sprintf("run %s (the last) of a recurring message", run)
			} else if run != "" {
				e.Run = fmt.Sprintf("run %s of a recurring message", run)
			}
		}
	}
}

// asCancel describes a send that only cancels another message. For a message it returns "".
func asCancel(first *admin.Message) string {
	switch id := first.Properties[message.PropertyTimerDelUniqKey]; {
	case first.Topic != message.TopicTimer, !isSend(first):
	case roleOf(first).Cancels:
		return fmt.Sprintf("only cancels the pending message with the timer key %q, and is not delivered", timerKey(first))
	case id != "" && !strings.HasSuffix(id, first.MsgID):
		return fmt.Sprintf("only cancels message %s, and is not delivered", id)
	}
	return ""
}

// findRival looks for the send that has taken the key of a message before that reached the key's home. The home drops such a
// message without a record.
func (x *explainer) findRival(ctx context.Context, away *wait) error {
	w := away.waiting
	if timerKey(w) == "" {
		return nil
	}
	records, _, err := x.c.RecordsWithKey(ctx, admin.KeySearch{Key: timerKey(w), Topic: target(w), OnlyTimers: true})
	for i := range records {
		if m := &records[i]; m.Broker != w.Broker && m.StoreMs > w.StoreMs && isSend(m) && timerKey(m) != "" && !roleOf(m).Cancels {
			away.verdict, away.ending = ended, m
			break
		}
	}
	return err
}
