package operations

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/disk/history"
)

var readHistory = Define("history", func(_ context.Context, t Target, q history.Query) (history.History, error) {
	return historyOf(t.Broker, q)
})

func historyOf(b *broker.Broker, q history.Query) (h history.History, err error) {
	switch {
	case b == nil:
		return h, control.ErrDown
	case q.Kind == history.Topic && b.TopicConfig(q.Name) == nil:
		return h, fmt.Errorf("topic %q: %w", q.Name, control.ErrNotFound)
	case q.Kind == history.Group && !b.KnowsGroup(q.Name):
		return h, fmt.Errorf("group %q: %w", q.Name, control.ErrNotFound)
	}
	if h, err = b.ReadHistory(q); errors.Is(err, history.ErrQuery) {
		err = fmt.Errorf("%w: %w", control.ErrInvalid, err)
	}
	return h, err
}

// History returns the sum of the histories of the brokers that an operator covers.
func History(ctx context.Context, of Operator, q history.Query) (history.History, error) {
	if own, alone := of.(*control.Control); alone {
		return historyOf(own.Broker(), q)
	}
	v := of.(*View)
	if q.Kind == history.Topic {
		v.NameOutsiders(q.Name)
	}
	parts, err := readHistory.All(ctx, v, q)
	if err != nil {
		return history.History{}, err
	}
	sum := parts[0].Output
	for _, part := range parts[1:] {
		sum.Add(part.Output)
	}
	for _, l := range v.LeftOut {
		// A group without a master is left out too, but a slave's record stands in for it.
		if !slices.ContainsFunc(parts, func(part Answer[history.History]) bool { return part.Name == l.Broker }) {
			sum.Add(history.History{}) // it has no record of any step
		}
	}
	return sum, nil
}
