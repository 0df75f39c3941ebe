package web

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/compression"
	"github.com/wheelmq/wheelmq/internal/lightname"
	"github.com/wheelmq/wheelmq/internal/operations"
	"github.com/wheelmq/wheelmq/message"
)

// loadFind leads from the search field to a topic, a group, a message or the pending messages with a key.
func loadFind(r *request) (any, error) {
	const shortestID = 32
	q := r.Get("q")
	named, err := topicRows(r, topicQuery{Name: q})
	if len(named) > 0 || err != nil {
		return redirect(link("topic", "topic", q)), err
	}
	known, err := knowsGroup.All(r.ctx, r.view, q)
	if err != nil || slices.ContainsFunc(known, func(a operations.Answer[bool]) bool { return a.Output }) {
		return redirect(link("group", "group", q)), err
	}
	if len(q) >= shortestID && strings.Trim(q, "0123456789abcdefABCDEF") == "" {
		return redirect(link("message", "id", q)), nil
	}
	if waits, err := waitsWithKey(r, q); waits || err != nil {
		return redirect(link("delays", "key", q)), err
	}
	topics, err := topicRows(r, topicQuery{Kind: admin.KindUser, Containing: q})
	if len(topics) == 0 && err == nil {
		if groups, err := groupRows(r, groupQuery{Containing: q}); len(groups) > 0 || err != nil {
			return redirect(link("groups", "q", q)), err
		}
	}
	return redirect(link("topics", "q", q)), err
}

// waitsWithKey reports whether the visitor can see a pending message with a key, a name or an ID.
func waitsWithKey(r *request, key string) (bool, error) {
	if key == "" || !r.Visitor.MayRead("") {
		return false, nil
	}
	page, _, err := r.view.SearchPending(r.ctx, control.PendingFilter{Key: key, Find: true, Limit: 1}, searchTime)
	return len(page.Pending) > 0 || page.InTransit > 0, err
}

var knowsGroup = operations.Define("console-knows-group", func(_ context.Context, t operations.Target, name string) (bool, error) {
	return t.Broker.KnowsGroup(name), nil
})

// found is a page of a topic's messages, newest first.
type found struct {
	Rows       []admin.Message
	Next       string
	Unfinished bool // the search ran out of time; Next continues it
}

type search struct {
	Topic, Key, SQL string
	Lite            string `json:",omitempty"` // one lite topic of Topic
	FromMs, ToMs    int64
	Tags            []string
	Text            []byte
}

func searchMessages(r *request, topic string) (f found, err error) {
	selection := r.selection()
	s := search{
		Topic: topic, Key: selection.Key, SQL: r.Get("sql"), FromMs: selection.FromMs, ToMs: selection.ToMs, Text: []byte(r.Get("text")),
		Lite: r.Get("lite"),
	}
	if tags := r.Get("tag"); tags != "" && tags != "*" {
		s.Tags = filter.Split(tags)
	}
	if r.bad != nil {
		return f, r.bad
	}
	if _, err := s.compile(); err != nil {
		return f, r.invalid("The SQL filter is malformed: %s", err.Error())
	}
	if err := s.skipToKey(r); err != nil {
		return f, err
	}
	page, err := operations.MergePages(r.ctx, r.view, browse, pageQuery(r, s),
		func(a, b *admin.Message) int { return cmp.Compare(b.StoreMs, a.StoreMs) }, nil)
	return found{page.Rows, page.Next, page.Next != "" && len(page.Rows) < pageSize}, err
}

func (s *search) compile() (*filter.Filter, error) {
	if s.SQL == "" {
		return nil, nil
	}
	return filter.Compile("SQL92", s.SQL)
}

var browse = operations.Define("console-messages", browseTopic)

func browseTopic(ctx context.Context, t operations.Target, q operations.PageQuery[search]) (page operations.Page[admin.Message], err error) {
	s := &q.Filter
	b := broker.Browse{Topic: s.Topic, FromMs: s.FromMs, ToMs: s.ToMs}
	if s.Lite != "" {
		b.Topic = lightname.OfLite(s.Topic, s.Lite)
	}
	if b.Before, err = offsetCursor(q.After); err != nil {
		return page, err
	}
	if b.SQL, err = s.compile(); err != nil {
		return page, err
	}
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	next, err := t.Broker.Browse(ctx, b, func(v *message.View) bool {
		if m := admin.StoredMessageOf(v, t.Name); s.selects(&m) {
			keepExcerpt(&m)
			page.Rows, page.Starts = append(page.Rows, m), append(page.Starts, strconv.FormatInt(m.CommitLogOffset+1, 10))
		}
		return len(page.Rows) < q.Limit
	})
	if next != 0 {
		page.Next = strconv.FormatInt(next, 10)
	}
	return page, err
}

// skipToKey narrows the search to the messages that the index knows for the key, unless there are many.
func (s *search) skipToKey(r *request) error {
	if s.Key == "" {
		return nil
	}
	hits, err := r.admin.WithKey(r.ctx, s.Topic, s.Key)
	if err == nil && len(hits) == 0 {
		hits, err = r.findRecords(s.Key, s.Topic)
	}
	if err != nil && !errors.Is(err, admin.ErrNotFound) {
		return err
	}
	size := 0
	for _, m := range hits {
		size += len(m.Body)
	}
	// The broker cuts an answer with many or large messages.
	if len(hits) > 0 && len(hits) < 32 && size < 1<<20 {
		s.FromMs = max(s.FromMs, hits[0].StoreMs)
		s.ToMs = min(cmp.Or(s.ToMs, math.MaxInt64), hits[len(hits)-1].StoreMs+1)
	}
	return nil
}

func (s *search) selects(m *admin.Message) bool {
	holds := bytes.Contains
	if m.Compressed != "" {
		holds = compression.Contains
	}
	return (s.Tags == nil || slices.Contains(s.Tags, m.Tags)) &&
		(s.Key == "" || s.Key == m.MsgID || s.Key == m.OffsetMsgID || slices.Contains(strings.Fields(m.Keys), s.Key)) &&
		holds(m.Body, s.Text)
}

func noProgress(_, _ int64) {}
