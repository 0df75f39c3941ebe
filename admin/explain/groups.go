package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/internal/model/expected"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/model/property"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// inTopic explains a delivered message for each group.
func (x *explainer) inTopic(ctx context.Context) error {
	names, err := x.c.Readers(ctx, x.h.topic)
	if err != nil && !errors.Is(err, admin.ErrNotFound) {
		return err
	}
	bound, err := x.liteGroups(ctx)
	if err != nil {
		return err
	}
	if x.e.Timing, err = x.timing(ctx); err != nil {
		return err
	}
	lanes, err := x.findLanes(ctx)
	if err != nil {
		return err
	}
	if err := x.addGroups(ctx, slices.Concat(names, bound, lanes)); err != nil {
		return err
	}
	return x.checkUnread(ctx)
}

// addGroups explains the message for the readers, and for the groups that have copies of it.
func (x *explainer) addGroups(ctx context.Context, readers []string) error {
	for _, group := range x.groups(readers) {
		own, err := x.following(ctx, group)
		if err != nil {
			return err
		}
		if !own.h.reaches(group) {
			continue // its retry was parked, or only copies for other groups are left
		}
		g, err := own.group(ctx, group)
		if err != nil {
			return err
		}
		if x.e.Timing != nil {
			g.Steps = own.groupSteps(&g)
		}
		x.e.Groups = append(x.e.Groups, g)
	}
	x.conclude()
	return nil
}

// checkUnread finds out whether a message that no group reads belongs to a topic that was deleted since.
func (x *explainer) checkUnread(ctx context.Context) error {
	v := x.h.visible
	if (len(x.e.Groups) > 0 && x.e.State != Filtered && x.e.State != OtherLane) || v == nil {
		return nil
	}
	f, _, _, err := x.c.Flight(ctx, x.brokers[v.Broker], "", v)
	if refusal, ok := errors.AsType[*remoting.Error](err); ok && refusal.Code == remoting.NoPermission {
		return nil // the user may not look into the queue
	}
	if f.Replaced {
		x.e.State, x.e.Sentence = Expired, "can no longer be read: its topic was deleted; the time and cause are unknown"
	}
	return err
}

// groups returns the readers and the groups that have retries or dead letters.
func (x *explainer) groups(readers []string) []string {
	for group := range x.h.retries {
		readers = append(readers, group)
	}
	for group := range x.h.dead {
		readers = append(readers, group)
	}
	for group := range x.h.failed {
		readers = append(readers, group)
	}
	slices.Sort(readers)
	readers = slices.Compact(readers)
	if x.choose == nil {
		return readers
	}
	var failed, others []string
	for _, group := range readers {
		if x.h.retries[group] != nil || x.h.dead[group] != nil || x.h.failed[group] {
			failed = append(failed, group)
		} else {
			others = append(others, group)
		}
	}
	return x.choose(append(failed, others...))
}

// conclude derives the message's state from those of its groups.
func (x *explainer) conclude() {
	v := x.h.visible
	where := ""
	if v != nil {
		x.e.State = Stored
		where = fmt.Sprintf("is in queue %d of %s at offset %d", v.QueueID, v.Broker, v.QueueOffset)
		if m := inLite(v); m != nil {
			where = fmt.Sprintf("is in the lite topic %s of %s at offset %d", m.LiteTopic, m.Broker, m.QueueOffset)
		}
		x.e.Sentence = where + ", and no consumer group reads its topic"
	}
	best := 0
	for _, g := range x.e.Groups {
		if g.urgency() > best {
			best = g.urgency()
			x.e.State, x.e.DueMs = g.State, g.DueMs
			x.e.Sentence = "consumer group " + g.Group + " " + g.Says
			if g.State == Stored || g.State == Unsubscribed {
				x.e.Sentence = where + ": " + x.e.Sentence
			}
		}
	}
}

func (x *explainer) gaveUp(group string, m *admin.Message) Group {
	why := cmp.Or(expiredLetter(m), fmt.Sprintf("with a retry count of %d", m.ReconsumeTimes))
	if by := m.Properties[property.SkippedBy]; by != "" {
		why = fmt.Sprintf("because %s skipped it", by)
	}
	return Group{Group: group, State: Dead, AtMs: m.StoreMs,
		Says: fmt.Sprintf("dead-lettered it at %s, %s: it is in %s, queue %d, offset %d",
			instant(m.StoreMs), why, m.Topic, m.QueueID, m.QueueOffset)}
}

// following returns an explainer whose history follows the waiting retry of a group. A history has room for only one.
func (x *explainer) following(ctx context.Context, group string) (*explainer, error) {
	if !x.h.failed[group] || len(x.h.failed) == 1 {
		return x, nil
	}
	own := *x
	_, err := own.classify(ctx, x.h.recordsOf(group))
	own.h.lanes = x.h.lanes
	return &own, err
}

// group returns the state of the message in one group.
func (x *explainer) group(ctx context.Context, name string) (Group, error) {
	if m := x.h.dead[name]; m != nil {
		return x.gaveUp(name, m), nil
	}
	if x.h.failedGroup() == name {
		return x.pendingRetry(ctx, name)
	}
	if m := x.h.parkedByLane(name); m != nil { // the lane's offset has passed the retry, as if it were consumed
		says := fmt.Sprintf("was closed before consuming it, and parked it at %s", instant(m.StoreMs))
		return Group{Group: name, State: Parked, AtMs: m.StoreMs, Says: says}, nil
	}
	details, err := x.detailsOf(name)
	if err != nil {
		return Group{}, err
	}
	if details.Lite != nil && details.Lite.Parent == x.h.topic && x.h.visible != nil {
		return x.liteState(ctx, &details)
	}
	if g, ok := x.inLane(&details); ok {
		return g, nil
	}
	if m := x.h.retries[name]; m != nil {
		return x.groupState(ctx, name, &details, m)
	}
	if m := x.h.handed[name]; m != nil {
		g, err := x.groupState(ctx, name, &details, m)
		g.Says = "received it from a closed lane and " + g.Says
		return g, err
	}
	m, err := x.asReadBy(ctx, name, &details)
	if err != nil {
		return Group{}, err
	}
	return x.groupState(ctx, name, &details, m)
}

// detailsOf returns nothing for a group that has only offsets left.
func (x *explainer) detailsOf(name string) (admin.Group, error) {
	details, _, err := x.details(name)
	if errors.Is(err, admin.ErrNotFound) {
		return details, nil
	}
	return details, err
}

// pendingRetry explains a retry that is not due yet.
func (x *explainer) pendingRetry(ctx context.Context, name string) (Group, error) {
	w := x.h.waiting
	if x.h.verdict == ended && x.h.remover() != nil {
		says := fmt.Sprintf("%s and will not retry: the retry was cancelled at %s %s",
			whyAgain(w.ReconsumeTimes), instant(x.h.remover().StoreMs), byWhom(x.h.remover()))
		return Group{Group: name, State: Cancelled, Says: says}, nil
	}
	d, err := x.delaysOf(ctx, w.Broker)
	if err != nil {
		return Group{}, err
	}
	says, due := waitsUntil(w, d, x.now)
	if says, err = x.withParking(ctx, says); err != nil {
		return Group{}, err
	}
	endMs, err := x.endOfRetry(ctx, name)
	if err != nil {
		return Group{}, err
	}
	if endMs != 0 && endMs <= max(due, x.now) {
		says = fmt.Sprintf("%s and will not retry: its time to live ends at %s, before the retry is due",
			whyAgain(w.ReconsumeTimes), instant(endMs))
		return Group{Group: name, State: Expired, Says: says}, nil
	}
	return Group{
		Group: name, State: Retried, DueMs: due,
		Says: fmt.Sprintf("%s and will retry: %s", whyAgain(w.ReconsumeTimes), says),
	}, nil
}

// whyAgain says why a group has a copy in its retry topic. One that an operator sent has no failures.
func whyAgain(failures int32) string {
	if failures == 0 {
		return "had it resent"
	}
	return "failed to consume it " + times(failures)
}

func times(n int32) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

// groupState returns a group's state for m, the message itself or its last retry.
func (x *explainer) groupState(ctx context.Context, name string, details *admin.Group, m *admin.Message) (Group, error) {
	g := Group{Group: name}
	f, inFlight, known, err := x.c.Flight(ctx, x.brokers[m.Broker], name, m)
	if err != nil {
		return g, err
	}
	if f.Replaced {
		g.State, g.Says = Expired, "can no longer receive it: its topic was deleted, "+
			"and the consumer group's offsets belong to a new topic with that name"
		return g, nil
	}
	lag, err := x.c.TopicLag(ctx, x.brokers[m.Broker], name, m.Topic)
	if err != nil {
		return g, err
	}
	row := rowOf(&lag, m)
	if inFlight {
		g = x.inFlight(g, f)
		g.Says = cmp.Or(blockage(row, m), g.Says)
		return g, nil
	}
	unwanted, why := x.filteredOut(details, m)
	passed := f.Acked || (row != nil && row.Committed > m.QueueOffset)
	hidden := row == nil && slices.ContainsFunc(lag.Queues, func(q admin.QueueLag) bool { return q.Topic == m.Topic })
	if hidden && !passed {
		if passed, err = x.c.Passed(ctx, x.brokers[m.Broker], name, m); err != nil {
			return g, err
		}
	}
	switch {
	case passed && f.Skipped != nil && !unwanted && !f.Acked:
		return skippedBy(g, f.Skipped), nil
	case unwanted:
		g.State, g.Says = Filtered, "filters it out: "+why
		return g, nil
	case isOver(f.Expiry, passed) && details.MessageModel != "BROADCASTING":
		return overFor(g, f.Expiry), nil
	case details.MessageModel == "BROADCASTING":
		g.untracked = true
		g.State, g.Says = Stored, "uses broadcasting mode: each consumer stores its own offset, "+
			"so the broker cannot track consumption"+heldBack(details)
		return g, nil
	case f.Acked:
		g.State, g.Says = Consumed, "has acknowledged it"
		return g, nil
	case passed && !known && details.ConsumeType == "CONSUME_POP":
		g.State, g.Says = Consumed, "popped it; this broker does not report acknowledgements"
		return g, nil
	case passed:
		g, err = x.consumed(ctx, g, m)
		if g.AtMs == 0 && m != x.h.retries[name] && subscriptionTo(details, m.Topic) == nil {
			g.Says = passedOrFiltered
		}
		return x.withExpiry(g, f.Expiry), err
	}
	g.State, g.Says = Stored, x.backlog(details, row, m)
	g.blocked = blockage(row, m) != ""
	if keepsOwnOffsets(details) {
		g.untracked = true
		g.Says = "keeps its offsets elsewhere, so the broker cannot track consumption" + heldBack(details)
	}
	if hidden {
		g.Says = "cannot read it until the topic's previous number of queues is restored"
	}
	if m == x.h.retries[name] {
		g.State = Retried
		g.Says = fmt.Sprintf("%s; the next attempt is in its retry topic and %s", whyAgain(m.ReconsumeTimes), g.Says)
	}
	return x.withExpiry(g, f.Expiry), nil
}

// keepsOwnOffsets reports whether an operator has declared that the committed offsets of a group say nothing about its progress.
func keepsOwnOffsets(g *admin.Group) bool {
	return slices.ContainsFunc(g.Attributes, func(s attribute.Setting) bool { return expected.Uncommitted(map[string]string{s.Name: s.Value}) })
}

// skippedBy describes a message in a skipped range. Members that pop take turns within a queue, so another member may
// have received it.
func skippedBy(g Group, s *finding.Skipped) Group {
	g.State = Filtered
	g.Says = fmt.Sprintf("may have skipped it: while the members had inconsistent subscriptions, one read offsets %d-%d with the filter %q; "+
		"to replay them and all later messages, run %s", s.First, s.Last, s.Filter, s.Replay)
	return g
}

func (x *explainer) inFlight(g Group, f admin.Flight) Group {
	g.State = InFlight
	g.DueMs = f.DueMs
	g.receivedMs = f.PopMs
	g.Says = fmt.Sprintf("popped it at %s and has not acknowledged it; it becomes visible again at %s, %s",
		instant(f.PopMs), instant(f.DueMs), until(f.DueMs, x.now))
	return g
}

// backlog describes how far a group is from a record.
func (x *explainer) backlog(g *admin.Group, row *admin.QueueLag, m *admin.Message) string {
	before := m.QueueOffset
	if row != nil {
		before = countBefore(row, m)
	}
	says := fmt.Sprintf("has a backlog of %s ahead of it in its queue", plural.Count(before, "message"))
	if before == 0 {
		says = "will consume it next in its queue"
	}
	says = cmp.Or(blockage(row, m), says)
	switch {
	case !g.Consuming && g.Name != "":
		return says + "; the consumer group is disabled"
	case len(g.Members) == 0:
		says += "; none of its members is online"
	}
	return says + heldBack(g)
}

// blockage describes a record that blocks its queue, or lies behind one that does. For any other it returns "".
func blockage(row *admin.QueueLag, m *admin.Message) string {
	if row == nil || row.Blocked == nil || m.QueueOffset < row.Blocked.Offset {
		return ""
	}
	says := "is blocked by an earlier message in its queue, though a concurrent listener may have processed this one"
	if m.QueueOffset == row.Blocked.Offset && !row.Blocked.Skipped {
		says = "has not finished processing it, and it blocks its queue"
	}
	return fmt.Sprintf("%s: %s; %s", says, row.Blocked.Evidence, row.Blocked.Cure)
}

// countBefore counts the messages between a group's offset and m. The offset may lie before the start of the queue,
// which the lag does not.
func countBefore(row *admin.QueueLag, m *admin.Message) int64 {
	next := max(row.Committed, row.End-row.Lag-row.Expired)
	return max(0, m.QueueOffset-next)
}

func rowOf(lag *admin.GroupLag, m *admin.Message) *admin.QueueLag {
	for i := range lag.Queues {
		if q := &lag.Queues[i]; q.Topic == m.Topic && q.Broker == m.Broker && q.QueueID == m.QueueID {
			return q
		}
	}
	return nil
}

// consumed adds the time of consumption, if a trace has it.
func (x *explainer) consumed(ctx context.Context, g Group, m *admin.Message) (Group, error) {
	g.State, g.Says = Consumed, passedByOffset
	if _, fetched := x.traces[m.MsgID]; !fetched {
		traces, err := x.c.Consumptions(ctx, m.MsgID)
		if err != nil {
			return g, err
		}
		x.traces[m.MsgID] = traces
	}
	for _, c := range x.traces[m.MsgID] {
		if c.Group == g.Group && c.AtMs > g.AtMs {
			g.AtMs, g.receivedMs = c.AtMs, c.AtMs-c.CostMs
			g.Says = "consumed it at " + instant(g.AtMs)
		}
	}
	if m.ReconsumeTimes > 0 {
		g.Says += fmt.Sprintf(", after %s", plural.Count(m.ReconsumeTimes, "retry|retries"))
	}
	return g, nil
}

// subscriptionTo returns a group's filter for a topic, or nil if it is unknown. A receive over HTTP registers none.
func subscriptionTo(g *admin.Group, topic string) *admin.Subscription {
	for _, s := range g.Subscriptions {
		if s.Topic == topic {
			return &s
		}
	}
	return nil
}

// filteredOut reports whether a group's subscription excludes m, and why.
func (x *explainer) filteredOut(g *admin.Group, m *admin.Message) (bool, string) {
	s := subscriptionTo(g, m.Topic)
	if s == nil {
		return false, ""
	}
	f, err := filter.Compile(s.Type, s.Text)
	if err != nil {
		return false, ""
	}
	if !f.IsAll() && (!f.Match(message.TagsHash([]byte(m.Tags))) || (f.ByProperties() && !matchesSQL(f, m))) {
		if f.ByProperties() {
			return true, fmt.Sprintf("its properties do not match the SQL92 filter %q", s.Text)
		}
		return true, fmt.Sprintf("its tag %q does not match the subscription %q", m.Tags, s.Text)
	}
	return false, ""
}

// matchesSQL evaluates an SQL92 expression.
func matchesSQL(f *filter.Filter, m *admin.Message) bool {
	rec := message.Record{Topic: m.Topic}
	for name, value := range m.Properties {
		rec.Properties = message.PropertyAppend(rec.Properties, name, value)
	}
	record := make([]byte, message.EncodedLen(&rec))
	message.Encode(record, &rec)
	return f.MatchRecord(record)
}
