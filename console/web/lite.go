package web

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
)

// behindRows is the length of the list of the lite topics that are furthest behind.
const behindRows = 20

// A liteRow is a lite topic on one broker. Group, Lag and UnreadMs are set in the list of those behind.
type liteRow struct {
	Name, Broker, Group string
	Messages, Lag       int64
	LastMs, UnreadMs    int64
}

type liteQuery struct{ Parent, After string }

var (
	// readLite returns one row more than a page, which shows that another follows.
	readLite = operations.Define("console-lite", func(_ context.Context, t operations.Target, q liteQuery) (rows []liteRow, _ error) {
		list, err := t.Broker.LiteTopics(q.Parent, q.After, pageSize+1)
		if err != nil {
			return nil, err
		}
		for _, row := range list.Rows {
			rows = append(rows, liteRow{Name: row.LiteTopic, Messages: row.MaxOffset - row.MinOffset, LastMs: row.LastUpdateTimestamp})
		}
		return rows, nil
	})
	readLiteBehind = operations.Define("console-lite-behind", func(_ context.Context, t operations.Target, parent string) (rows []liteRow, _ error) {
		byGroup, err := t.Broker.LiteTopicsBehind(parent, behindRows)
		for group, behind := range byGroup {
			for _, row := range behind {
				rows = append(rows, liteRow{
					Name: row.LiteTopic, Broker: t.Broker.Config().BrokerName, Group: group, Lag: row.LagCount,
					UnreadMs: row.EarliestUnconsumedTimestamp,
				})
			}
		}
		return rows, err
	})
)

type liteDetail struct {
	Parent topicRow
	Topics listing[liteRow]
	Behind []liteRow
}

func loadLite(r *request) (any, error) {
	name := r.Get("topic")
	if !r.Visitor.MayList(name) {
		return nil, errHidden
	}
	parents, err := topicRows(r, topicQuery{Name: name})
	if len(parents) == 0 {
		return nil, cmp.Or(err, fmt.Errorf("topic %q: %w", name, control.ErrNotFound))
	}
	d := &liteDetail{Parent: parents[0]}
	if d.Topics, err = liteTopics(r, name); err != nil {
		return nil, err
	}
	d.Behind, err = liteTopicsBehind(r, name)
	return d, err
}

// liteTopics returns a page of a parent's lite topics, by name.
func liteTopics(r *request, parent string) (page listing[liteRow], _ error) {
	parts, err := readLite.All(r.ctx, r.view, liteQuery{Parent: parent, After: r.Get("after")})
	page.Rows = operations.Sum(parts, func(a, b liteRow) int { return cmp.Compare(a.Name, b.Name) }, func(sum *liteRow, row liteRow) {
		sum.Messages += row.Messages
		sum.LastMs = max(sum.LastMs, row.LastMs)
	})
	if len(page.Rows) > pageSize {
		page.Rows = page.Rows[:pageSize]
		page.Next = page.Rows[pageSize-1].Name
	}
	return page, err
}

func liteTopicsBehind(r *request, parent string) (rows []liteRow, _ error) {
	parts, err := readLiteBehind.All(r.ctx, r.view, parent)
	for _, part := range parts {
		rows = append(rows, part.Output...)
	}
	slices.SortFunc(rows, func(a, b liteRow) int {
		return cmp.Or(cmp.Compare(b.Lag, a.Lag), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Group, b.Group))
	})
	return rows[:min(len(rows), behindRows)], err
}
