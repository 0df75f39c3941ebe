package web

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/internal/compression"
	"github.com/wheelmq/wheelmq/message"
)

// loadFind leads from the search field to a topic, a group or a message.
func loadFind(r *request) (any, error) {
	const shortestID = 32
	switch q := r.Get("q"); {
	case r.broker.TopicConfig(q) != nil:
		return redirect(link("topic", "topic", q)), nil
	case r.broker.KnowsGroup(q):
		return redirect(link("group", "group", q)), nil
	case len(q) >= shortestID && strings.Trim(q, "0123456789abcdefABCDEF") == "":
		return redirect(link("message", "id", q)), nil
	case len(topicRows(r, admin.KindUser)) == 0 && len(groupRows(r)) > 0:
		return redirect(link("groups", "q", q)), nil
	default:
		return redirect(link("topics", "q", q)), nil
	}
}

// found is a page of a topic's messages, newest first.
type found struct {
	Rows       []admin.Message
	Next       int64
	Unfinished bool // the search ran out of time; Next continues it
}

type search struct {
	broker.Browse
	key  string
	tags []string
	text []byte
}

func searchMessages(r *request, topic string) (f found, err error) {
	selection := r.selection()
	s := search{
		Browse: broker.Browse{Topic: topic, FromMs: selection.FromMs, ToMs: selection.ToMs, Before: r.number("after")},
		key:    selection.Key, text: []byte(r.Get("text")),
	}
	if tags := r.Get("tag"); tags != "" && tags != "*" {
		s.tags = filter.Split(tags)
	}
	if r.bad != nil {
		return f, r.bad
	}
	if sql := r.Get("sql"); sql != "" {
		if s.SQL, err = filter.Compile("SQL92", sql); err != nil {
			return f, r.invalid("The SQL filter is malformed: %s", err.Error())
		}
	}
	if err := s.skipToKey(r); err != nil {
		return f, err
	}
	ctx, cancel := r.searching()
	defer cancel()
	f.Next, err = r.broker.Browse(ctx, s.Browse, func(v *message.View) bool {
		if m := admin.StoredMessageOf(v, r.BrokerName); s.selects(&m) {
			keepExcerpt(&m)
			f.Rows = append(f.Rows, m)
		}
		return len(f.Rows) < pageSize
	})
	f.Unfinished = f.Next != 0 && len(f.Rows) < pageSize
	return f, err
}

// skipToKey narrows the search to the messages that the index knows for the key, unless there are many.
func (s *search) skipToKey(r *request) error {
	if s.key == "" {
		return nil
	}
	hits, err := r.admin.WithKey(r.ctx, s.Topic, s.key)
	if err == nil && len(hits) == 0 {
		hits, err = r.admin.Find(r.ctx, s.key, s.Topic, noProgress)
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
	contains := bytes.Contains
	if m.Compressed != "" {
		contains = compression.Contains
	}
	return (s.tags == nil || slices.Contains(s.tags, m.Tags)) &&
		(s.key == "" || s.key == m.MsgID || s.key == m.OffsetMsgID || slices.Contains(strings.Fields(m.Keys), s.key)) &&
		contains(m.Body, s.text)
}

func noProgress(_, _ int64) {}
