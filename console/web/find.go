package web

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/admin/explain"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/text/typedlist"
	"github.com/wheelmq/wheelmq/message"
)

// results are what the search box has found.
type results struct {
	Text    string
	Topics  listing[topicRow] // whose names contain Text
	Groups  listing[groupRow]
	Pending control.PendingPage
	Records []keyedRecord
	Holders []string // topics with more records than are listed
	Gaps    []string // what could not be searched
	// Story has the messages with Text as their timer key, and the others that have ended while they waited.
	Story     []explain.Explanation
	Caveat    string // applies to all of Story
	EarlierMs int64  // where the story's previous page ends, or 0

	ended            []admin.Message
	isTopic, isGroup bool // Text is the whole name of one
}

// A keyedRecord is a stored record with the key, and what it tells of its message.
type keyedRecord struct {
	admin.Message
	Target, Event string
}

// loadFind searches names, IDs and keys. It leads on to the page of the result if there is no other.
func loadFind(r *request) (any, error) {
	text := r.Get("q")
	pasted := strings.TrimFunc(text, typedlist.IsBlank) // without the invisible characters that a copy brings along
	if pasted == "" {
		return redirect("topics"), nil
	}
	f, err := find(r, text)
	if err == nil && f.Empty() && pasted != text {
		f, err = find(r, pasted)
		if err == nil && f.Empty() && !looksLikeID(pasted) {
			f.Text = text // the page quotes what was typed
		}
	}
	// A key may hold a tab or a full-width space. If none does, they stand between several keys.
	if words := strings.Join(strings.Fields(pasted), " "); err == nil && f.Empty() && words != pasted {
		if f, err = find(r, words); err == nil && f.Empty() {
			f.Text = text
		}
	}
	if err != nil {
		return nil, err
	}
	if only := f.only(r); only != "" {
		return redirect(only), nil
	}
	return f, nil
}

func find(r *request, text string) (*results, error) {
	f := &results{Text: text}
	// A message that comes due meanwhile is among the stored ones, which are searched last.
	for _, step := range []func(*request) error{f.findNames, f.findPending, f.findStored, f.findStory, f.findGone} {
		if err := step(r); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// Empty reports whether nothing was found.
func (f *results) Empty() bool {
	return len(f.Records)+len(f.Story)+len(f.Holders)+len(f.Pending.Pending) == 0 && f.Pending.InTransit+f.Topics.Total+f.Groups.Total == 0
}

// only returns the link to the one thing that the text names, or "".
func (f *results) only(r *request) string {
	named := f.isTopic || f.isGroup
	stored := len(f.Records)+len(f.Story) > 0
	waits := len(f.Pending.Pending) > 0 || f.Pending.InTransit > 0
	byID := slices.IndexFunc(f.Pending.Pending, func(p control.Pending) bool {
		return message.MeansID(f.Text, p.MsgID) || message.MeansID(f.Text, p.OffsetMsgID)
	})
	switch {
	case named && (stored || waits), f.isTopic && f.isGroup, byID >= 0 && len(f.Pending.Pending) > 1:
		return ""
	case f.isTopic:
		return link("topic", "topic", f.Text)
	case f.isGroup:
		return link("group", "group", f.Text)
	case byID >= 0:
		return link("message", "id", f.Text, "due", f.Pending.Pending[byID].DueMs)
	case slices.ContainsFunc(f.Records, func(m keyedRecord) bool { return m.MsgID == f.Text }),
		len(f.Story) == 1 && f.Story[0].MsgID == f.Text:
		return link("message", "id", f.Text)
	case stored, f.Topics.Total+f.Groups.Total > 0:
		return ""
	case waits && len(f.Gaps) == 0 && r.Visitor.MayRead(""):
		return link("delays", "key", f.Text)
	case !waits && looksLikeID(f.Text): // the page of a message also knows offsets and dropped duplicates
		_, _, err := findMessage(r, f.Text)
		if !errors.Is(err, admin.ErrNotFound) && !errors.Is(err, errHidden) { // the message's page reports any other failure
			return link("message", "id", f.Text)
		}
	}
	return ""
}

func looksLikeID(text string) bool {
	const shortest = 32
	return len(text) >= shortest && strings.Trim(text, "0123456789abcdefABCDEF") == ""
}

var knowsGroup = operations.Define("console-knows-group", func(_ context.Context, t operations.Target, name string) (bool, error) {
	return t.Broker.KnowsGroup(name), nil
})

func groupExists(r *request, name string) (bool, error) {
	known, err := knowsGroup.All(r.ctx, r.view, name)
	return slices.ContainsFunc(known, func(a operations.Answer[bool]) bool { return a.Output }), err
}

func (f *results) findNames(r *request) error {
	exact, err := topicRows(r, topicQuery{Name: f.Text})
	if err != nil {
		return err
	}
	f.isTopic = len(exact) > 0
	if f.isGroup, err = groupExists(r, f.Text); err != nil {
		return err
	}
	topics, err := topicRows(r, topicQuery{Kind: admin.KindUser, Containing: f.Text})
	if err != nil {
		return err
	}
	topics = append(exact, slices.DeleteFunc(topics, func(t topicRow) bool { return t.Name == f.Text })...)
	groups, err := groupRows(r, groupQuery{Containing: f.Text})
	if i := slices.IndexFunc(groups, func(g groupRow) bool { return g.Name == f.Text }); i > 0 {
		groups[0], groups[i] = groups[i], groups[0]
	}
	if len(groups) > 0 {
		markTrouble(firstRows(groups), r.pageFindings(nil))
	}
	f.Topics = listing[topicRow]{Rows: firstRows(topics), Total: int64(len(topics))}
	f.Groups = listing[groupRow]{Rows: firstRows(groups), Total: int64(len(groups))}
	return err
}

func (f *results) findPending(r *request) error {
	filter := control.PendingFilter{Key: f.Text, Find: true, Limit: pageSize}
	page, unfinished, err := r.view.SearchPending(r.ctx, filter, searchTime())
	if r.Visitor.MayRead("") {
		f.Pending = page
	} else if err == nil {
		unfinished, err = f.keepReadable(r, filter, page, unfinished)
	}
	if unfinished {
		f.Gaps = append(f.Gaps, r.T("The search of pending messages timed out."))
	}
	return err
}

// keepReadable takes the messages that the visitor may read from a first page and its successors. It keeps no count,
// which would tell of the others.
func (f *results) keepReadable(r *request, filter control.PendingFilter, page control.PendingPage, unfinished bool) (bool, error) {
	ctx, cancel := context.WithTimeout(r.ctx, searchTime())
	defer cancel()
	for {
		for _, p := range page.Pending {
			if r.Visitor.MayReadMessage(p.Topic, p.Properties) {
				p.Body, p.Compressed = []byte(excerpt(p.Body, p.Compressed)), ""
				f.Pending.Pending = append(f.Pending.Pending, p)
			}
		}
		if len(f.Pending.Pending) > pageSize {
			f.Pending.Pending, f.Pending.Next = f.Pending.Pending[:pageSize], "more"
			return false, nil
		}
		if page.Next == "" || ctx.Err() != nil {
			return unfinished || page.Next != "", nil
		}
		filter.After = page.Next
		var err error
		if page, unfinished, err = r.view.SearchPending(r.ctx, filter, searchTime()); err != nil {
			return false, err
		}
	}
}

func (f *results) findStored(r *request) error {
	found, err := searchKey(r, f.Text)
	if err != nil {
		return err
	}
	f.Gaps = append(f.Gaps, found.gaps...)
	listed := make(map[[2]string]bool) // by message ID and origin
	key := func(m *admin.Message) [2]string { return [2]string{m.MsgID, m.Origin()} }
	for _, p := range f.Pending.Pending {
		listed[key(&admin.Message{MsgID: p.MsgID, Topic: p.Topic, Properties: p.Properties})] = true
	}
	for i := range found.records {
		m := &found.records[i]
		listed[key(m)] = listed[key(m)] || !isDelay(m)
	}
	// Unless both lists are whole, a message that they lack may still wait, or be delivered.
	whole := f.Pending.Next == "" && f.Pending.InTransit == 0 && len(f.Gaps)+len(found.cut) == 0
	for i := range found.records {
		m := &found.records[i]
		switch {
		case len(f.Records) == pageSize && !isDelay(m):
			found.cut = append(found.cut, m.Topic)
		case !isDelay(m):
			f.Records = append(f.Records, keyedRecord{*m, m.Target(), describe(r, m)})
		case whole && !listed[key(m)] && len(f.ended) < pageSize:
			listed[key(m)] = true
			f.ended = append(f.ended, *m)
		}
	}
	f.Holders = union(found.cut, nil)
	return nil
}

func (f *results) findStory(r *request) error {
	ctx, cancel := context.WithTimeout(r.ctx, searchTime())
	defer cancel()
	records, earlierMs, err := r.admin.RecordsWithKey(ctx, admin.KeySearch{Key: f.Text, ToMs: r.instant("to"), OnlyTimers: true})
	records = slices.DeleteFunc(append(records, f.ended...), func(m admin.Message) bool { return !r.Visitor.MayReadMessage(m.Target(), m.Properties) })
	slices.SortStableFunc(records, func(a, b admin.Message) int { return cmp.Compare(a.StoreMs, b.StoreMs) })
	if err == nil {
		f.Story, err = explain.Story(ctx, r.admin, records, r.NowMs, r.holders)
	}
	if err != nil {
		f.Gaps = append(f.Gaps, r.T("The key's history is incomplete: %s", r.Server(err.Error())))
	}
	whole, caveat := explain.Explanation{Story: f.Story}.ForPeople()
	f.Story, f.Caveat = whole.Story, caveat
	f.EarlierMs = earlierMs
	if earlierMs == 0 && len(f.Pending.Pending) > 0 && !slices.ContainsFunc(f.Story, func(e explain.Explanation) bool { return e.State != explain.Timer }) {
		f.Story = nil // the list of pending messages says it all
	}
	return nil
}

// findGone tells of a message that was purged, or has outlived its topic's reserve.time.
func (f *results) findGone(r *request) error {
	if !f.Empty() || len(f.Gaps) > 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.ctx, searchTime())
	defer cancel()
	var story []explain.Explanation
	topic, _, err := r.admin.Hidden(ctx, f.Text)
	if topic != "" && r.Visitor.MayRead(topic) {
		story, err = explain.Story(ctx, r.admin, []admin.Message{{MsgID: f.Text, Topic: topic}}, r.NowMs, r.holders)
	}
	if err != nil {
		f.Gaps = append(f.Gaps, r.T("The key's history is incomplete: %s", r.Server(err.Error())))
	} else if len(story) > 0 {
		f.Gaps = append(f.Gaps, f.Text+" "+r.Server(story[0].Sentence))
	}
	return nil
}

func isDelay(m *admin.Message) bool {
	return m.Topic == message.TopicSchedule || m.Topic == message.TopicTimer
}
