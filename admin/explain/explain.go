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
	ID    string                  // unique key, offset message id, timer key or message key
	ToMs  int64                   // the story of a key ends here; 0 means now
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
	brief   bool                           // the consumer groups are left out
}

// Explain finds a message and describes its state. It wraps admin.ErrNotFound if there is no trace of it.
func Explain(ctx context.Context, c *admin.Client, opts Options) (Explanation, error) {
	x, err := newExplainer(ctx, c, opts.Clock.NowMillis())
	if err != nil {
		return x.e, err
	}
	records, err := c.Find(ctx, opts.ID, opts.Topic, opts.Show)
	if errors.Is(err, admin.ErrNotFound) {
		if e, err := x.tell(ctx, Explanation{}, opts); err != nil || e.MsgID != "" {
			return e, err
		}
		return x.unstored(ctx, opts.ID, opts.Topic, err)
	}
	if err != nil {
		return x.e, err
	}
	e, err := x.records(ctx, records)
	if err == nil && e.TimerKey == opts.ID { // a series without a key of its own
		return x.tell(ctx, e, opts)
	}
	return e, err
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

func (x *explainer) records(ctx context.Context, records []admin.Message) (_ Explanation, err error) {
	var others []string
	if topics := admin.Origins(records); len(topics) > 1 {
		records, others = admin.OfTopic(records, topics[0]), topics[1:]
	}
	x.h = historyOf(records)
	if x.h.waiting != nil {
		err = x.catchUp(ctx, &x.h.wait, x.h.take)
	} else if source := cmp.Or(x.h.parked, x.h.half); source != nil && x.h.visible == nil {
		err = x.findCopies(ctx, source, x.h.take)
	}
	if err != nil {
		return x.e, err
	}
	x.e = Explanation{MsgID: records[0].MsgID, Topic: x.h.topic, Groups: []Group{}, Records: recordsOf(x.h.events)}
	x.e.LiteTopic, x.e.OtherTopics = records[0].LiteTopic, others
	err = x.explain(ctx)
	x.e.noteTimer(x.h.events)
	if err == nil {
		x.e.Duplicates, err = x.c.Duplicates(ctx, x.e.MsgID)
		x.e.Duplicates = x.e.Duplicates.In(records[0].Origin())
	}
	return x.e, err
}

// catchUp gets the broker's verdict on a waiting record. If that waits no more, take receives its copies.
func (x *explainer) catchUp(ctx context.Context, w *wait, take func(event)) error {
	if w.left {
		return x.findRival(ctx, w)
	}
	m := w.waiting
	pending, known, err := x.c.Waits(ctx, x.brokers[m.Broker], m.Origin(), m)
	if pending || err != nil {
		w.verdict = waits
		return err
	}
	if w.ending, err = x.c.Ending(ctx, x.brokers[m.Broker], m); err != nil || (!known && w.ending == nil) {
		return err
	}
	w.verdict = ended
	return x.findCopies(ctx, m, take)
}

// findCopies passes on the copies of a record that the first search has missed: they are newer than that search, or their topic
// is deleted.
func (x *explainer) findCopies(ctx context.Context, source *admin.Message, take func(event)) error {
	copies, err := x.c.FindAmong(ctx, source.MsgID, "", only(source.Target()), noProgress)
	if err != nil && !errors.Is(err, admin.ErrNotFound) {
		return err
	}
	for _, m := range copies {
		seen := slices.ContainsFunc(x.h.events, func(e event) bool { return e.OffsetMsgID == m.OffsetMsgID })
		if !seen && m.BornMs == source.BornMs && m.Target() == source.Target() {
			take(x.h.eventOf(&m))
		}
	}
	return nil
}

// only limits a search to one topic, which may be deleted, and to the records that wait.
func only(topic string) func(string) ([]string, error) {
	return func(string) ([]string, error) { return []string{topic}, nil }
}

func noProgress(_, _ int64) {}

// explain derives the state from the most advanced record.
func (x *explainer) explain(ctx context.Context) error {
	h := x.h
	if h.visible == nil {
		if told, err := x.leftTopic(ctx); told || err != nil {
			return err
		}
	}
	if h.hasOnlyAHandOver() { // the base gets no copy whose original has left the topic
		if told, err := x.hidden(ctx, h.topic, 0); told || err != nil {
			return err
		}
	}
	switch cancels := asCancel(cmp.Or(h.waiting, h.events[0].Message)); {
	case cancels != "":
		x.e.is(Cancelled, cancels)
		x.e.onlyCancels = true
	case h.visible != nil && x.brief:
		x.e.is(Stored, fmt.Sprintf("reached its topic at %s; look up its message ID for the status in "+
			"each consumer group", instant(h.visible.StoreMs)))
	case h.visible != nil:
		return x.inTopic(ctx)
	case h.parked != nil:
		x.e.is(Parked, fmt.Sprintf("was parked at %s because its topic rejected it: %s; 'wheelmq parked' lists it unless it was dropped",
			instant(h.parked.StoreMs), h.parked.Properties[park.PropertyReason]))
	case h.remover() != nil:
		x.e.is(Cancelled, endedBy(h.remover()))
	case h.verdict == ended && h.waiting.MsgID == h.waiting.OffsetMsgID:
		x.e.is(Unknown, "is no longer pending; whether it was delivered, "+
			"rescheduled or cancelled is unknown, because it has no UNIQ_KEY")
	case h.verdict == ended:
		x.e.is(Cancelled, "is no longer pending and has no delivery record; it was cancelled or replaced, "+
			"but the time and cause are unknown")
	case h.waiting != nil:
		return x.pending(ctx)
	case h.half != nil:
		return x.transaction(ctx)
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
	ifOverdue, always := serviceBehind, ""
	switch {
	case x.h.left:
		ifOverdue, always = "", "; it is in transit to another broker group"
	case x.h.verdict == unknown && timerKey(w) != "":
		ifOverdue, always = "", mayBeGone
	case x.h.verdict == unknown:
		ifOverdue = mayBeGone
	case d.slowDisk(w):
		ifOverdue = diskBehind
	}
	x.e.Sentence, x.e.DueMs = waitsUntil(w, d, x.now, ifOverdue)
	x.e.Sentence, err = x.withParking(ctx, w, x.e.Sentence+always)
	return err
}

// withParking adds to the description of the waiting record that it will be parked, if so.
func (x *explainer) withParking(ctx context.Context, w *admin.Message, says string) (string, error) {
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
	endedMs, checks, err := x.c.HalfOutcome(ctx, x.brokers[half.Broker], half)
	switch givenUp := x.h.givenUp; {
	case givenUp != nil:
		checks, _ = strconv.Atoi(givenUp.Properties[message.PropertyCheckTimes]) // absent means 0
		x.e.State = GivenUp
		x.e.Sentence = fmt.Sprintf("its transaction was discarded at %s: "+
			"producer group %s sent neither commit nor rollback", instant(givenUp.StoreMs), group)
	case endedMs != 0:
		x.e.State = RolledBack
		x.e.Sentence = fmt.Sprintf("its transaction was rolled back by producer group %s, which the broker recorded at %s", group, instant(endedMs))
	default:
		x.e.State = Half
		x.e.Sentence = fmt.Sprintf("its transaction has been open since %s: "+
			"producer group %s has sent neither commit nor rollback", instant(half.StoreMs), group)
	}
	if checks > 0 || x.e.State != RolledBack {
		x.e.Sentence += ", checked " + plural.Count(checks, "time")
	}
	return err
}

// leftTopic explains a message that has been in its topic and is no longer. Its retries and dead letters outlive that.
func (x *explainer) leftTopic(ctx context.Context) (told bool, err error) {
	if err := x.addGroups(ctx, nil); err != nil || rank[x.e.State] > rank[Consumed] {
		return true, err
	}
	source := cmp.Or(x.h.parked, x.h.waiting, x.h.half)
	if source == nil || len(x.e.Groups) > 0 {
		_, err = x.hidden(ctx, x.h.topic, 0)
		return true, err
	}
	return x.hidden(ctx, source.Origin(), source.StoreMs)
}
