package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	"github.com/wheelmq/wheelmq/message"
)

// Options select the message.
type Options struct {
	ID    string                  // unique key or offset message id
	Topic string                  // "" searches all topics
	Clock clock.Clock             // compared with due times
	Show  func(done, total int64) // reports progress
}

// explainer builds one Explanation.
type explainer struct {
	c       *admin.Client
	now     int64 // ms since the epoch
	brokers map[string]admin.Broker
	delays  map[string]*delays // by broker
	h       *history
	e       Explanation

	details func(group string) (admin.Group, admin.GroupLag, error)
	traces  map[string][]admin.Consumed    // by message ID
	choose  func(groups []string) []string // may be nil
}

// Explain finds a message and describes its state. It wraps admin.ErrNotFound if there is no trace of it.
func Explain(ctx context.Context, c *admin.Client, opts Options) (Explanation, error) {
	x, err := newExplainer(ctx, c, opts.Clock.NowMillis())
	if err != nil {
		return x.e, err
	}
	records, err := c.Find(ctx, opts.ID, opts.Topic, opts.Show)
	if errors.Is(err, admin.ErrNotFound) {
		return x.unstored(ctx, opts.ID, opts.Topic, err)
	}
	if err != nil {
		return x.e, err
	}
	return x.records(ctx, records)
}

// Records is Explain for the result of admin.Client.Find.
func Records(ctx context.Context, c *admin.Client, records []admin.Message, nowMs int64) (Explanation, error) {
	return RecordsInGroups(ctx, c, records, nowMs, nil)
}

// RecordsInGroups is Records for the groups that choose returns of a delivered message's groups. It gets those first that
// have failed to consume the message.
func RecordsInGroups(
	ctx context.Context, c *admin.Client, records []admin.Message, nowMs int64, choose func(groups []string) []string,
) (Explanation, error) {
	x, err := newExplainer(ctx, c, nowMs)
	if err != nil {
		return x.e, err
	}
	x.choose = choose
	return x.records(ctx, records)
}

func newExplainer(ctx context.Context, c *admin.Client, nowMs int64) (*explainer, error) {
	x := &explainer{c: c, now: nowMs, brokers: make(map[string]admin.Broker), delays: make(map[string]*delays)}
	x.details, x.traces = c.GroupReader(ctx), make(map[string][]admin.Consumed)
	list, err := c.Brokers(ctx)
	for _, b := range list {
		x.brokers[b.Name] = b
	}
	return x, err
}

func (x *explainer) records(ctx context.Context, records []admin.Message) (Explanation, error) {
	var others []string
	if topics := admin.Origins(records); len(topics) > 1 {
		records, others = admin.OfTopic(records, topics[0]), topics[1:]
	}
	records, err := x.classify(ctx, records)
	if err != nil {
		return x.e, err
	}
	x.e = Explanation{MsgID: records[0].MsgID, Topic: x.h.topic, Groups: []Group{}, Records: recordsOf(records)}
	x.e.LiteTopic, x.e.OtherTopics = records[0].LiteTopic, others
	err = x.explain(ctx)
	if err == nil {
		x.e.Duplicates, err = x.c.Duplicates(ctx, x.e.MsgID)
		x.e.Duplicates = x.e.Duplicates.In(records[0].Origin())
	}
	return x.e, err
}

// classify sets x.h, with the broker's verdict. If the message waits no more, classify adds the delivered copy that the first
// search has missed: the copy is newer than that search, or its topic is deleted.
func (x *explainer) classify(ctx context.Context, records []admin.Message) ([]admin.Message, error) {
	x.h = historyOf(records)
	w := x.h.waiting
	// Without a unique key, no search finds the record that has delivered or rescheduled a message.
	if w == nil || x.h.left || w.MsgID == w.OffsetMsgID {
		return records, nil
	}
	switch pending, known, err := x.c.Waits(ctx, x.brokers[w.Broker], w.Origin(), w); {
	case !known:
		return records, err
	case pending:
		x.h.verdict = waits
		return records, nil
	}
	onlyTarget := func(string) ([]string, error) { return []string{target(w)}, nil }
	copies, err := x.c.FindAmong(ctx, w.MsgID, "", onlyTarget, func(_, _ int64) {})
	if err != nil && !errors.Is(err, admin.ErrNotFound) {
		return nil, err
	}
	for _, m := range copies {
		seen := slices.ContainsFunc(records, func(r admin.Message) bool { return r.OffsetMsgID == m.OffsetMsgID })
		if !seen && m.BornMs == w.BornMs {
			records = append(slices.Clip(records), m)
		}
	}
	x.h = historyOf(records)
	x.h.verdict = ended
	return records, nil
}

// explain derives the state from the most advanced record.
func (x *explainer) explain(ctx context.Context) error {
	h := x.h
	if source := cmp.Or(h.waiting, h.half); h.visible == nil && source != nil {
		if found, err := x.hidden(ctx, source.Origin(), source.StoreMs); found || err != nil {
			return err
		}
	}
	switch {
	case h.visible != nil:
		return x.inTopic(ctx)
	case h.parked != nil:
		x.e.State = Parked
		x.e.Sentence = fmt.Sprintf("was parked at %s: its topic refused it: %s; 'wheelmq parked' lists it unless it was dropped",
			instant(h.parked.StoreMs), h.parked.Properties[park.PropertyReason])
	case h.recalled():
		x.e.State, x.e.Sentence = Cancelled, "was cancelled at "+instant(h.recall.StoreMs)+", before it was due"
	case h.waiting != nil && h.verdict == ended:
		x.e.State, x.e.Sentence = Cancelled, "was cancelled before it was due"
		if key := h.waiting.Properties[message.PropertyTimerName]; key != "" {
			x.e.Sentence = fmt.Sprintf("was replaced or cancelled before it was due: its timer key is %q", key)
		}
	case h.waiting != nil:
		return x.pending(ctx)
	case h.half != nil:
		return x.transaction(ctx)
	default:
		x.copiesOnly()
	}
	return nil
}

// pending explains a message that waits for its first delivery.
func (x *explainer) pending(ctx context.Context) error {
	w := x.h.waiting
	d, err := x.delaysOf(ctx, w.Broker)
	if err != nil {
		return err
	}
	x.e.State = Timer
	if w.Topic == message.TopicSchedule {
		x.e.State = Delayed
	}
	x.e.Sentence, x.e.DueMs = waitsUntil(w, d, x.now)
	x.e.Sentence, err = x.withParking(ctx, x.e.Sentence)
	return err
}

// withParking adds to the description of the waiting record that it will be parked, if so.
func (x *explainer) withParking(ctx context.Context, says string) (string, error) {
	w := x.h.waiting
	reason, err := x.c.WhyOrphaned(ctx, x.brokers[w.Broker], x.h.topic, w)
	if reason == "" {
		return says, err
	}
	return fmt.Sprintf("%s; it will be parked, not delivered: %s", says, reason), nil
}

// transaction explains a half message that was not committed.
func (x *explainer) transaction(ctx context.Context) error {
	half := x.h.half
	group := half.Properties[message.PropertyProducerGroup]
	if x.h.givenUp != nil {
		x.e.State = GivenUp
		x.e.Sentence = fmt.Sprintf("its transaction was given up at %s: no producer of group %s said commit or rollback", instant(x.h.givenUp.StoreMs), group)
		return nil
	}
	ended, err := x.c.HalfEnded(ctx, x.brokers[half.Broker], half)
	if err != nil {
		return err
	}
	if ended {
		x.e.State, x.e.Sentence = RolledBack, fmt.Sprintf("its transaction was rolled back, sent at %s by group %s", instant(half.StoreMs), group)
		return nil
	}
	x.e.State = Half
	x.e.Sentence = fmt.Sprintf("its transaction is open since %s: group %s has said neither commit nor rollback", instant(half.StoreMs), group)
	if n, err := strconv.Atoi(half.Properties[message.PropertyCheckTimes]); err == nil && n > 0 {
		x.e.Sentence += ", asked " + plural.Count(n, "time")
	}
	return nil
}

// copiesOnly explains a message of which only retries or dead letters remain.
func (x *explainer) copiesOnly() {
	for group, m := range x.h.dead {
		x.e.Groups = append(x.e.Groups, x.gaveUp(group, m))
	}
	for group, m := range x.h.retries {
		if x.h.dead[group] == nil {
			x.e.Groups = append(x.e.Groups, Group{Group: group, State: Retried, Says: fmt.Sprintf("receives it again, attempt %d", m.ReconsumeTimes+1)})
		}
	}
	x.conclude()
}
