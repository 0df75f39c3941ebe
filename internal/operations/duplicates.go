package operations

import (
	"cmp"
	"context"
	"slices"

	"github.com/wheelmq/wheelmq/broker"
)

// Duplicates are the last sends that were dropped for a message, newest first.
type Duplicates struct {
	Dropped []broker.Duplicate `json:"dropped"`
	More    bool               `json:"more,omitempty"` // there are older ones
}

var listDuplicates = Define("duplicates", func(_ context.Context, t Target, id string) (d Duplicates, err error) {
	d.Dropped, d.More, err = t.Broker.Duplicates(id)
	return d, err
})

// Duplicates returns the dropped sends that have a UNIQ_KEY, or that repeat the message with it.
func (v *View) Duplicates(ctx context.Context, id string) (Duplicates, error) {
	parts, err := listDuplicates.All(ctx, v, id)
	all := Duplicates{Dropped: []broker.Duplicate{}}
	for _, part := range parts {
		all.Dropped, all.More = append(all.Dropped, part.Output.Dropped...), all.More || part.Output.More
	}
	slices.SortStableFunc(all.Dropped, func(a, b broker.Duplicate) int { return cmp.Compare(b.AtMs, a.AtMs) })
	return all, err
}
