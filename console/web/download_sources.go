package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/messageline"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/message"
)

// A download holds one batch of each broker group at a time.
const (
	batchRows  = 1000
	batchBytes = 4 << 20
)

// ofTopic notes where the messages are, because a search finds the newest first and a file begins with the oldest.
func ofTopic(r *request, d *download) error {
	d.name = r.Get("topic")
	if !r.Visitor.MayRead(d.name) {
		return errHidden
	}
	if _, err := r.admin.Route(r.ctx, d.name); err != nil {
		return err
	}
	s, err := searchOf(r, d.name)
	if err != nil {
		return err
	}
	logs := make(map[*operations.Member]*logReader)
	var order []*logReader
	note := func(m *admin.Message, holder *operations.Member) {
		if logs[holder] == nil {
			logs[holder] = &logReader{member: holder}
		}
		logs[holder].offsets = append(logs[holder].offsets, m.CommitLogOffset)
		order = append(order, logs[holder])
	}
	ctx, cancel := context.WithTimeout(r.ctx, countTime)
	defer cancel()
	for query := (operations.PageQuery[search]{Filter: s, Limit: batchRows}); len(order) <= maxDownload && !d.Unfinished; {
		page, err := operations.MergePages(r.ctx, r.view, browse, query, newestFirst, note)
		if err != nil {
			return err
		}
		if page.Next == "" {
			break
		}
		query.After, d.Unfinished = page.Next, ctx.Err() != nil
	}
	for _, log := range logs {
		slices.Reverse(log.offsets)
	}
	d.Count = int64(len(order))
	d.each = func(visit func(*messageline.Line) error) error {
		for _, log := range slices.Backward(order) {
			m, err := log.next(r.ctx)
			if err != nil {
				return err
			}
			if err := visit(new(messageline.Of(&m))); err != nil {
				return err
			}
		}
		return nil
	}
	return nil
}

// A logReader reads some records of one broker group.
type logReader struct {
	member  *operations.Member
	offsets []int64 // not fetched yet
	fetched []admin.Message
}

func (l *logReader) next(ctx context.Context) (m admin.Message, err error) {
	if len(l.fetched) == 0 {
		if l.fetched, err = readRecords.On(ctx, l.member, l.offsets[:min(len(l.offsets), batchRows)]); err != nil {
			return m, fmt.Errorf("%s: %w", l.member.Name, err)
		}
		l.offsets = l.offsets[len(l.fetched):]
	}
	m, l.fetched = l.fetched[0], l.fetched[1:]
	return m, nil
}

// readRecords returns the first of the records that fit into a batch, and at least one.
var readRecords = operations.DefineList("console-records", func(_ context.Context, t operations.Target, offsets []int64) ([]admin.Message, error) {
	var list []admin.Message
	for size := 0; size < batchBytes && len(list) < len(offsets); {
		v, record, err := t.Broker.Store().Read(offsets[len(list)], 0)
		if err != nil {
			return nil, fmt.Errorf("the record at %d: %w", offsets[len(list)], err)
		}
		list = append(list, admin.StoredMessageOf(&v, t.Name))
		size += len(record.Bytes)
		record.Release()
	}
	return list, nil
})

func ofDeadLetters(r *request, d *download) error {
	group, s := r.Get("group"), r.selection()
	d.name = message.PrefixDLQ + group
	switch {
	case !r.Visitor.MayRead(d.name):
		return errHidden
	case r.bad != nil:
		return r.bad
	}
	s.IDs = nil
	counted, err := r.view.Preview(r.ctx, control.Change{Action: bulk.Resend, Group: group, Selection: s, All: true})
	d.Count, d.Unread = counted.Messages, counted.Unread
	d.each = paged(func(after string, limit int) (rows []messageline.Line, next string, err error) {
		page, err := r.view.DeadLetters(r.ctx, group, s, after, limit)
		for _, letter := range page.DeadLetters {
			rows = append(rows, messageline.OfPending(&control.Pending{Message: letter.Message}, nil)...) // without a due time
		}
		return rows, page.Next, cmp.Or(err, d.checkUnread(page.Unread))
	})
	return err
}

func ofPending(r *request, d *download) error {
	s := r.selection()
	d.name = s.Topic + "-pending"
	switch {
	case !r.Visitor.MayRead(s.Topic):
		return errHidden
	case r.bad != nil:
		return r.bad
	}
	filter := control.PendingFilter{Topic: s.Topic, Key: s.Key, Find: true, Property: r.Get("property"), FromMs: s.FromMs, ToMs: s.ToMs}
	const longStep = 100 * 365 * 24 * time.Hour // a count by time reads fewer records than one by topic
	counts, err := r.view.CountPending(r.ctx, filter, longStep)
	d.Count = counts.Total
	if err != nil {
		return err
	}
	filter.Limit = 1
	first, err := r.view.ListPending(r.ctx, filter)
	d.Unread = first.Unread
	d.each = paged(func(after string, limit int) (rows []messageline.Line, next string, err error) {
		filter.After, filter.Limit = after, limit
		page, err := r.view.ListPending(r.ctx, filter)
		if err != nil {
			return nil, "", err
		}
		rows, err = pendingLines(r, page.Pending)
		return rows, page.Next, cmp.Or(err, d.checkUnread(page.Unread))
	})
	return err
}

// pendingLines gives the next run of a recurring message the rest of its series.
func pendingLines(r *request, pending []control.Pending) (lines []messageline.Line, err error) {
	for i := range pending {
		p := &pending[i]
		var series *control.NamedTimer
		if key := messageline.SeriesKey(p); key != "" {
			timer, err := r.view.NamedTimer(r.ctx, p.Topic, key)
			if errors.Is(err, control.ErrNotFound) {
				continue // the series has ended meanwhile
			}
			if err != nil {
				return nil, err
			}
			series = &timer
		}
		lines = append(lines, messageline.OfPending(p, series)...)
	}
	return lines, nil
}

// checkUnread refuses damage that the count has not met, unless the name of the file already says that it lacks messages.
func (d *download) checkUnread(unread int64) error {
	if unread > 0 && !d.Incomplete {
		return fmt.Errorf("%d records cannot be read", unread)
	}
	return nil
}

// paged walks a list page by page.
func paged(read func(after string, limit int) ([]messageline.Line, string, error)) func(func(*messageline.Line) error) error {
	return func(visit func(*messageline.Line) error) error {
		for after := ""; ; {
			rows, next, err := read(after, batchRows)
			if err != nil {
				return err
			}
			for i := range rows {
				if err := visit(&rows[i]); err != nil {
					return err
				}
			}
			if next == "" {
				return nil
			}
			after = next
		}
	}
}
