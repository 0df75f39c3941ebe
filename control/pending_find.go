package control

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// pendingFinder is a PendingSource with indexes.
type pendingFinder interface {
	FindPending(ctx context.Context, text string, broadly bool) (broker.FoundPending, error)
}

// foundPending is a PendingSource of the messages that have a key.
type foundPending broker.FoundPending

// EachPending implements PendingSource.
func (f foundPending) EachPending(fromMs int64, visit func(p broker.Pending) error) (unread int64, err error) {
	for _, p := range f.Pending {
		if p.Due >= fromMs && err == nil {
			err = visit(p)
		}
	}
	return f.Unread, err
}

// narrow returns the messages with the filter's key if an index has them, and else all. slow says why a search takes long.
func narrow(ctx context.Context, all PendingSource, f *PendingFilter) (from PendingSource, slow string, err error) {
	if f.Key == "" {
		return all, "", nil
	}
	finder, ok := all.(pendingFinder)
	if !ok {
		return all, "a stopped store is read without its indexes", nil
	}
	found, err := finder.FindPending(ctx, f.Key, f.Find)
	if errors.Is(err, store.ErrNotIndexed) {
		return all, strings.TrimPrefix(err.Error(), store.ErrNotIndexed.Error()+": "), nil
	}
	slices.SortFunc(found.Pending, func(a, b broker.Pending) int { return placeOf(&a).compare(placeOf(&b)) })
	return foundPending(found), found.Slow, err
}

// hasKey reports whether a message has the filter's key. Unlike an index, it knows no ID from before a reschedule.
func (f *PendingFilter) hasKey(p *broker.Pending, rec *message.Record) bool {
	if message.HasKey(rec.Properties, f.Key) {
		return true
	}
	if !f.Find {
		return false
	}
	name, _ := message.PropertyGet(rec.Properties, message.PropertyTimerName)
	var id [56]byte
	return string(name) == f.Key || p.ID == f.Key ||
		strings.EqualFold(string(message.AppendOffsetID(id[:0], rec.StoreHost, p.CommitLogOffset)), f.Key)
}
