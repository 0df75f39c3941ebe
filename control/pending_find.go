package control

import (
	"cmp"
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
	found, err := f.find(ctx, finder)
	if errors.Is(err, store.ErrNotIndexed) {
		return all, strings.TrimPrefix(err.Error(), store.ErrNotIndexed.Error()+": "), nil
	}
	slices.SortFunc(found.Pending, func(a, b broker.Pending) int { return placeOf(&a).compare(placeOf(&b)) })
	return foundPending(found), found.Slow, err
}

// find asks the indexes for each meaning of the filter's key.
func (f *PendingFilter) find(ctx context.Context, finder pendingFinder) (broker.FoundPending, error) {
	found, err := finder.FindPending(ctx, f.Key, f.Find)
	if err != nil {
		return found, err
	}
	var more broker.FoundPending
	if f.Find && f.OwnID != "" {
		more, err = finder.FindPending(ctx, f.OwnID, true)
	} else if words := f.words(); f.Find && len(words) > 0 {
		more, err = findWords(ctx, finder, words)
	} else if id := message.UpperID(f.Key); id != "" {
		more, err = finder.FindPending(ctx, id, f.Find)
		// The indexes do not tell an ID from a key or a name, which keep their case.
		more.Pending = keepWith(more.Pending, func(props []byte) bool {
			name, _ := message.PropertyGet(props, message.PropertyTimerName)
			return f.keyIn(props) || (!message.HasKey(props, id) && string(name) != id)
		})
	}
	seen := make(map[int64]bool)
	found.Pending = slices.DeleteFunc(append(found.Pending, more.Pending...), func(p broker.Pending) bool {
		twice := seen[p.CommitLogOffset]
		seen[p.CommitLogOffset] = true
		return twice
	})
	found.Unread += more.Unread
	found.Slow = cmp.Or(found.Slow, more.Slow)
	return found, err
}

// words returns the keys that a send makes of the filter's key, or nil if it has no blank.
func (f *PendingFilter) words() []string {
	if !strings.Contains(f.Key, " ") {
		return nil
	}
	return message.SplitKeys(f.Key)
}

// findWords returns the messages that have all words as keys. It begins with the last word, which is usually the rarest.
func findWords(ctx context.Context, finder pendingFinder, words []string) (found broker.FoundPending, err error) {
	for _, word := range slices.Backward(words) {
		if found, err = finder.FindPending(ctx, word, false); !errors.Is(err, store.ErrNotIndexed) {
			break
		}
	}
	found.Pending = keepWith(found.Pending, func(props []byte) bool { return hasWords(props, words) })
	return found, err
}

// keepWith keeps the messages whose properties match.
func keepWith(list []broker.Pending, match func(props []byte) bool) []broker.Pending {
	return slices.DeleteFunc(list, func(p broker.Pending) bool {
		rec, err := p.Read()
		return err == nil && !match(rec.Properties) // the listing counts an unreadable message
	})
}

func hasWords(props []byte, words []string) bool {
	return len(words) > 0 && !slices.ContainsFunc(words, func(word string) bool { return !message.HasKey(props, word) })
}

// keyIn reports whether a message's properties have the filter's key.
func (f *PendingFilter) keyIn(props []byte) bool {
	if message.HasTypedKey(props, f.Key) {
		return true
	}
	if !f.Find {
		return false
	}
	name, _ := message.PropertyGet(props, message.PropertyTimerName)
	return string(name) == f.Key || hasWords(props, f.words())
}

// hasKey reports whether a message has the filter's key. Unlike an index, it knows no ID from before a reschedule.
func (f *PendingFilter) hasKey(p *broker.Pending, rec *message.Record) bool {
	if f.keyIn(rec.Properties) {
		return true
	}
	if !f.Find {
		return false
	}
	var id [56]byte
	return p.ID == cmp.Or(f.OwnID, f.Key) ||
		strings.EqualFold(string(message.AppendOffsetID(id[:0], rec.StoreHost, p.CommitLogOffset)), f.Key)
}
