package web

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/model/compression"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/model/provenance"
	"github.com/wheelmq/wheelmq/message"
)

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

// searchOf reads the fields of a search in a topic.
func searchOf(r *request, topic string) (search, error) {
	selection := r.selection()
	s := search{
		Topic: topic, Key: selection.Key, SQL: r.Get("sql"), FromMs: selection.FromMs, ToMs: selection.ToMs, Text: []byte(r.Get("text")),
		Lite: r.Get("lite"),
	}
	if tags := r.Get("tag"); tags != "" && tags != "*" {
		s.Tags = filter.Split(tags)
	}
	if r.bad != nil {
		return s, r.bad
	}
	if tag := filter.MistypedTag(r.Get("tag")); tag != "" {
		return s, r.invalid("%s would be read as one tag. Separate tags with %s, or compare TAGS in the SQL filter.", tag, "||")
	}
	if _, err := s.compile(); err != nil {
		return s, r.invalid("The SQL filter is malformed: %s", r.Server(err.Error()))
	}
	err := s.skipToKey(r)
	return s, err
}

func newestFirst(a, b *admin.Message) int { return cmp.Compare(b.StoreMs, a.StoreMs) }

func searchMessages(r *request, topic string) (f found, err error) {
	s, err := searchOf(r, topic)
	if err != nil {
		return f, err
	}
	page, err := operations.MergePages(r.ctx, r.view, browse, pageQuery(r, s), newestFirst, nil)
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
	ctx, cancel := context.WithTimeout(ctx, searchTime())
	defer cancel()
	size := 0 // of the properties, since a row keeps little of its body
	next, err := t.Broker.Browse(ctx, b, func(v *message.View) bool {
		if m := admin.StoredMessageOf(v, t.Name); s.selects(&m) {
			keepExcerpt(&m)
			size += len(v.Properties)
			page.Rows, page.Starts = append(page.Rows, m), append(page.Starts, strconv.FormatInt(m.CommitLogOffset+1, 10))
		}
		return len(page.Rows) < q.Limit && size < batchBytes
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
	if provenance.HandedTo(m.Topic, m.Properties) != "" && !message.MeansID(s.Key, m.OffsetMsgID) {
		return false
	}
	holds := bytes.Contains
	if m.Compressed != "" {
		holds = compression.Contains
	}
	return (s.Tags == nil || slices.Contains(s.Tags, m.Tags)) &&
		(s.Key == "" || s.isKeyOf(m)) && holds(m.Body, s.Text)
}

func (s *search) isKeyOf(m *admin.Message) bool {
	return message.MeansID(s.Key, m.MsgID) || message.MeansID(s.Key, m.OffsetMsgID) || slices.Contains(message.SplitKeys(m.Keys), s.Key)
}

func noProgress(_, _ int64) {}
