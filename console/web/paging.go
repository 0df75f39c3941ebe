package web

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
)

const (
	pageSize = 50
	cellSize = 20 // names in one cell of a table
)

// A listing is one page of rows.
type listing[Row any] struct {
	Rows  []Row
	Total int64
	Field string // names the page
	Next  any    // the value of Field for the next page; zero on the last one
}

// paginate cuts out the page of a screen's main list, which the field "after" names.
func paginate[Row any](r *request, rows []Row) listing[Row] { return paginateBy(r, "after", rows) }

// paginateBy cuts out the page that a field names.
func paginateBy[Row any](r *request, field string, rows []Row) listing[Row] {
	total := int64(len(rows))
	from := min(r.number(field), total)
	l := listing[Row]{Rows: rows[from:min(from+pageSize, total)], Total: total, Field: field}
	if from+pageSize < total {
		l.Next = from + pageSize
	}
	return l
}

// matches reports whether one of the texts contains the field "q".
func (r *request) matches(texts ...string) bool { return contains(r.Get("q"), texts...) }

// contains reports whether one of the texts contains a part, ignoring case.
func contains(part string, texts ...string) bool {
	part = strings.ToLower(part)
	return part == "" || slices.ContainsFunc(texts, func(s string) bool { return strings.Contains(strings.ToLower(s), part) })
}

// pageQuery asks each group for the page that the field "after" names.
func pageQuery[Filter any](r *request, f Filter) operations.PageQuery[Filter] {
	return operations.PageQuery[Filter]{Filter: f, After: r.Get("after"), Limit: pageSize}
}

// offsetCursor reads the cursor of one group's list; "" is 0.
func offsetCursor(after string) (int64, error) {
	n, err := strconv.ParseUint(cmp.Or(after, "0"), 10, 63)
	if err != nil {
		return 0, fmt.Errorf("%w: %q is not the cursor of a page", control.ErrInvalid, after)
	}
	return int64(n), nil
}
