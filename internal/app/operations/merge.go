package operations

import (
	"context"
	"encoding/base64"
	"net/url"
	"slices"

	"github.com/wheelmq/wheelmq/control"
)

// Sum joins the groups' lists in an order, and adds up the rows that it finds equal.
func Sum[Row any](parts []Answer[[]Row], order func(a, b Row) int, add func(sum *Row, more Row)) []Row {
	var all []Row
	for _, part := range parts {
		all = append(all, part.Output...)
	}
	slices.SortStableFunc(all, order)
	sums := []Row{}
	for _, row := range all {
		if last := len(sums) - 1; last >= 0 && order(sums[last], row) == 0 {
			add(&sums[last], row)
		} else {
			sums = append(sums, row)
		}
	}
	return sums
}

// A Page is a part of a list that one group reads in its own order.
type Page[Row any] struct {
	Rows []Row
	// Starts has for each row the cursor of a page that begins with it.
	Starts []string
	Next   string // empty on the last page
	Count  int64  // any number that is to be summed over the groups
}

// A PageQuery asks one group for the page at a cursor.
type PageQuery[Filter any] struct {
	Filter Filter
	After  string
	Limit  int
}

// ended is the cursor of a group that has no more rows.
const ended = "end"

// MergePages returns a page of the groups' lists, merged in an order. The page's cursor holds each group's cursor, so every row
// is on one page. adopt, if set, sees each row with its group.
func MergePages[Filter, Row any](
	ctx context.Context, v *View, op Operation[PageQuery[Filter], Page[Row]], q PageQuery[Filter],
	order func(a, b *Row) int, adopt func(*Row, *Member),
) (page Page[Row], err error) {
	cursors, err := v.readCursors(q.After)
	if err != nil {
		return page, err
	}
	unfinished := slices.DeleteFunc(slices.Clone(v.members), func(m *Member) bool { return cursors.Get(m.Name) == ended })
	parts, err := op.Each(ctx, v, unfinished, func(m *Member) PageQuery[Filter] {
		return PageQuery[Filter]{q.Filter, cursors.Get(m.Name), q.Limit}
	})
	return mergeParts(v, cursors, parts, q.Limit, order, adopt), err
}

// mergeParts merges the pages that the groups have sent for their cursors.
func mergeParts[Row any](
	v *View, cursors url.Values, parts []Answer[Page[Row]], limit int, order func(a, b *Row) int, adopt func(*Row, *Member),
) (page Page[Row]) {
	page.Rows = takeRows(parts, limit, order, adopt)
	more := false
	for _, part := range parts {
		page.Count += part.Output.Count
		switch {
		case len(part.Output.Starts) > 0:
			cursors.Set(part.Name, part.Output.Starts[0])
		case part.Output.Next != "":
			cursors.Set(part.Name, part.Output.Next)
		default:
			cursors.Set(part.Name, ended)
			continue
		}
		more = true
	}
	if more {
		page.Next = v.writeCursors(cursors)
	}
	return page
}

// takeRows removes the rows of one page from the groups' pages. Rows with a Size may end the page early.
func takeRows[Row any](parts []Answer[Page[Row]], limit int, order func(a, b *Row) int, adopt func(*Row, *Member)) []Row {
	rows := []Row{}
	for size := 0; len(rows) < limit && size < control.MaxPageBytes; {
		first := firstOf(parts, order)
		if first == nil {
			break
		}
		if row, ok := any(&first.Output.Rows[0]).(interface{ Size() int }); ok {
			size += row.Size()
		}
		if adopt != nil {
			adopt(&first.Output.Rows[0], first.Member)
		}
		rows = append(rows, first.Output.Rows[0])
		first.Output.Rows, first.Output.Starts = first.Output.Rows[1:], first.Output.Starts[1:]
	}
	return rows
}

// firstOf returns the part whose row comes next. The result is nil if a group's next page may hold that row.
func firstOf[Row any](parts []Answer[Page[Row]], order func(a, b *Row) int) (first *Answer[Page[Row]]) {
	for i := range parts {
		own := &parts[i].Output
		switch {
		case len(own.Rows) == 0 && own.Next != "":
			return nil
		case len(own.Rows) == 0 || len(own.Starts) == 0:
		case first == nil || order(&own.Rows[0], &first.Output.Rows[0]) < 0:
			first = &parts[i]
		}
	}
	return first
}

func (v *View) writeCursors(cursors url.Values) string {
	if !v.Several() {
		return cursors.Get(v.members[0].Name)
	}
	return base64.RawURLEncoding.EncodeToString([]byte(cursors.Encode()))
}

func (v *View) readCursors(after string) (url.Values, error) {
	if after == ended {
		return nil, badCursor(after)
	}
	if !v.Several() {
		return url.Values{v.members[0].Name: {after}}, nil
	}
	text, malformed := base64.RawURLEncoding.DecodeString(after)
	cursors, err := url.ParseQuery(string(text))
	for name := range cursors {
		if cursors.Get(name) == "" {
			return nil, badCursor(after)
		}
	}
	if malformed != nil || err != nil {
		return nil, badCursor(after)
	}
	return cursors, nil
}
