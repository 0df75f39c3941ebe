package control

import (
	"context"
	"errors"
	"fmt"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/broker/census"
	"github.com/wheelmq/wheelmq/message"
)

// Types of histograms and of changes to many messages.
type (
	HistogramQuery  = census.Query
	Histogram       = census.Histogram
	Lateness        = census.Lateness
	Selection       = bulk.Selection
	Change          = bulk.Change
	Preview         = bulk.Preview
	Job             = bulk.Job
	DeadLetterGroup = bulk.DeadLetterGroup
	Resent          = bulk.Resent
)

// DeadLetter is a message whose retries are exhausted.
type DeadLetter struct {
	Message
	ID          string `json:"id"` // for Selection.IDs and Resend
	OriginTopic string `json:"originTopic"`
}

// DeadLetterPage is a part of a group's dead letters.
type DeadLetterPage struct {
	DeadLetters []DeadLetter `json:"deadLetters"`
	Next        string       `json:"next,omitempty"`   // continues the list; "" at its end
	Unread      int64        `json:"unread,omitempty"` // damaged records
}

// onBroker calls do with the running broker and translates its error.
func onBroker[T any](c *Control, do func(b *broker.Broker) (T, error)) (result T, err error) {
	b, err := c.live()
	if err != nil {
		return result, err
	}
	result, err = do(b)
	return result, changeError(err)
}

// Histogram counts the pending messages by due time and topic. Only the first call reads them all.
func (c *Control) Histogram(ctx context.Context, q HistogramQuery) (Histogram, error) {
	return onBroker(c, func(b *broker.Broker) (Histogram, error) { return b.Census().Histogram(ctx, q) })
}

// Lateness describes how late recent deliveries were. It ignores q.Topic.
func (c *Control) Lateness(q HistogramQuery) (Lateness, error) {
	return onBroker(c, func(b *broker.Broker) (Lateness, error) { return b.Census().Lateness(q) })
}

// Preview counts the messages that a change selects.
func (c *Control) Preview(ctx context.Context, change Change) (Preview, error) {
	return onBroker(c, func(b *broker.Broker) (Preview, error) { return b.Jobs().Preview(ctx, change) })
}

// HoldMoves keeps the pending messages that a change may select from moving to other broker groups, as Preview does.
func (c *Control) HoldMoves(ctx context.Context, change Change) error {
	_, err := onBroker(c, func(b *broker.Broker) (none struct{}, err error) {
		b.Jobs().Hold(ctx, change)
		return none, nil
	})
	return err
}

// StartJob applies a change in the background. user names the caller in the log, here and below.
func (c *Control) StartJob(ctx context.Context, change Change, user string) (Job, error) {
	return onMaster(c, func(b *broker.Broker) (Job, error) { return b.Jobs().Submit(ctx, change, user) })
}

// StartJobAs is StartJob for a job that has the same ID on several brokers. 0 takes this broker's next ID.
func (c *Control) StartJobAs(ctx context.Context, id int64, change Change, user string) (Job, error) {
	return onMaster(c, func(b *broker.Broker) (Job, error) { return b.Jobs().SubmitAs(ctx, id, change, user) })
}

// Jobs returns the recent jobs, newest first.
func (c *Control) Jobs() ([]Job, error) {
	return onBroker(c, func(b *broker.Broker) ([]Job, error) { return b.Jobs().Jobs(), nil })
}

// Job returns the progress of a job.
func (c *Control) Job(id int64) (Job, error) {
	return onBroker(c, func(b *broker.Broker) (Job, error) { return b.Jobs().Job(id) })
}

// StopJob returns when a job no longer runs.
func (c *Control) StopJob(_ context.Context, id int64, user string) (Job, error) {
	return onMaster(c, func(b *broker.Broker) (Job, error) { return b.Jobs().Stop(id, user) })
}

// ResumeJob continues a stopped or failed job. A rate of 0 keeps the job's rate.
func (c *Control) ResumeJob(_ context.Context, id, rate int64, user string) (Job, error) {
	return onMaster(c, func(b *broker.Broker) (Job, error) { return b.Jobs().Resume(id, rate, user) })
}

// UndoJob starts and returns a job that reverses a cancel or a reschedule.
func (c *Control) UndoJob(_ context.Context, id int64, user string) (Job, error) {
	return onMaster(c, func(b *broker.Broker) (Job, error) { return b.Jobs().Undo(id, user) })
}

// UndoJobAs is UndoJob with the ID of the new job, as in StartJobAs.
func (c *Control) UndoJobAs(_ context.Context, undoID, id int64, user string) (Job, error) {
	return onMaster(c, func(b *broker.Broker) (Job, error) { return b.Jobs().UndoAs(undoID, id, user) })
}

// Resend sends a stored message again: to one group, or else to its topic. A dead letter goes to its own group.
func (c *Control) Resend(_ context.Context, id, group, user string) (Resent, error) {
	return onMaster(c, func(b *broker.Broker) (Resent, error) { return b.Jobs().SendAgain(id, group, user) })
}

// ResendFrom is Resend for the message of one topic. Resend refuses an ID that several topics have.
func (c *Control) ResendFrom(_ context.Context, id, topic, group, user string) (Resent, error) {
	return onMaster(c, func(b *broker.Broker) (Resent, error) { return b.Jobs().SendAgainFrom(id, topic, group, user) })
}

// DeadLetterGroups returns the groups that have stored dead letters.
func (c *Control) DeadLetterGroups() ([]DeadLetterGroup, error) {
	return onBroker(c, func(b *broker.Broker) ([]DeadLetterGroup, error) { return b.Jobs().DeadLetterGroups(), nil })
}

// DeadLetters lists the dead letters of a group that were not sent back, oldest first. after is the previous Next.
func (c *Control) DeadLetters(
	ctx context.Context, group string, sel Selection, after string, limit int,
) (DeadLetterPage, error) {
	var from bulk.Position
	if _, err := fmt.Sscanf(after+"\n", "%d.%d\n", &from.QueueID, &from.CommitLogOffset); after != "" && err != nil {
		return DeadLetterPage{}, badCursor(after)
	}
	return onBroker(c, func(b *broker.Broker) (page DeadLetterPage, err error) {
		page.DeadLetters = []DeadLetter{}
		var budget pageBudget
		page.Unread, err = b.Jobs().EachDeadLetter(ctx, group, sel, from, func(v *message.View) error {
			if len(page.DeadLetters) >= limit || budget.full() {
				page.Next = fmt.Sprintf("%d.%d", v.QueueID, v.CommitLogOffset)
				return errEnough
			}
			m := messageOf(v)
			budget.add(&m)
			page.DeadLetters = append(page.DeadLetters, DeadLetter{m, m.OffsetMsgID, string(bulk.Origin(v))})
			return nil
		})
		if errors.Is(err, errEnough) {
			err = nil
		}
		return page, err
	})
}
