package operations

import (
	"context"

	"github.com/wheelmq/wheelmq/control"
)

var purge = Define("purge", func(ctx context.Context, t Target, p control.Purge) (control.Purged, error) {
	return t.Control.Purge(ctx, p)
})

// Purge empties a topic on the members that have it.
func (v *View) Purge(ctx context.Context, p control.Purge) (sum control.Purged, err error) {
	v.NameOutsiders(p.Topic)
	parts, err := purge.All(ctx, v, p)
	for _, part := range parts {
		sum.Messages += part.Output.Messages
		sum.Pending += part.Output.Pending
	}
	return sum, err
}
