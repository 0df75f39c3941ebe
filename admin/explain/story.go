package explain

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/admin"
)

// maxFollowed is the number of delivered messages that a story follows into the consumer groups. Each may cost a request
// for every group.
const maxFollowed = 5

// Story explains each message that has one of the records, in their order. holders is as for admin.Client.FindAmong.
func Story(
	ctx context.Context, c *admin.Client, records []admin.Message, nowMs int64, holders func(string) ([]string, error),
) (story []Explanation, err error) {
	x, err := newExplainer(ctx, c, nowMs)
	if err != nil {
		return nil, err
	}
	followed := 0
	for _, m := range slices.Backward(messagesOf(records)) {
		x.brief = true
		e, err := x.among(ctx, m, only(m.topic))
		if followed < maxFollowed && (err != nil || e.State == Stored || e.State == Expired) {
			followed++
			x.brief = false
			e, err = x.among(ctx, m, holders)
		}
		if err == nil {
			story = slices.Insert(story, 0, e)
		} else if !errors.Is(err, admin.ErrNotFound) {
			return story, err
		}
	}
	return story, nil
}

type messageName struct{ id, topic string }

func (x *explainer) among(ctx context.Context, m messageName, holders func(string) ([]string, error)) (Explanation, error) {
	records, err := x.c.FindAmong(ctx, m.id, m.topic, holders, noProgress)
	if errors.Is(err, admin.ErrNotFound) {
		return x.unstored(ctx, m.id, m.topic, err)
	} else if err != nil {
		return Explanation{}, err
	}
	return x.records(ctx, records)
}

func messagesOf(records []admin.Message) (names []messageName) {
	for i := range records {
		m := &records[i]
		name := messageName{m.MsgID, m.Origin()}
		if id := standsFor(m); id != "" {
			name.id = id // a message without a delay has no other record with its timer key
		} else if m.MsgID == m.OffsetMsgID && !isSend(m) {
			continue
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// tell adds the story of the key opts.ID to e. Unless e explains a message already, the newest one takes its place.
func (x *explainer) tell(ctx context.Context, e Explanation, opts Options) (Explanation, error) {
	records, earlierMs, err := x.c.RecordsWithKey(ctx, admin.KeySearch{Key: opts.ID, Topic: opts.Topic, ToMs: opts.ToMs})
	if err != nil {
		return e, err
	}
	story, err := Story(ctx, x.c, records, x.now, nil)
	if err == nil && len(story) == 0 && earlierMs != 0 {
		err = fmt.Errorf("%w among the newest records with the key; --to %d searches earlier ones", admin.ErrNotFound, earlierMs)
	}
	for _, newest := range slices.Backward(story) {
		if e.MsgID == "" || e.onlyCancels {
			e = newest
		}
	}
	e.Story, e.EarlierMs = story, earlierMs
	return e, err
}
