package explain

import (
	"cmp"
	"context"
	"fmt"

	"github.com/wheelmq/wheelmq/message"
)

// unstored explains an ID without records.
func (x *explainer) unstored(ctx context.Context, id, topic string, notFound error) (Explanation, error) {
	duplicates, err := x.c.Duplicates(ctx, id)
	if err != nil {
		return x.e, err
	}
	duplicates = duplicates.In(topic)
	own := duplicates.Own(id)
	if own == nil {
		return x.expired(ctx, id, topic, notFound)
	}
	return Explanation{
		MsgID: own.ID, Topic: own.Topic, State: Duplicate, Groups: []Group{}, Records: []Record{}, Duplicates: duplicates, lacksSubject: true,
		Sentence: fmt.Sprintf("was dropped at %s: it is a duplicate of message %s of %s", instant(own.AtMs), firstOf(own), own.Topic),
	}, nil
}

func firstOf(d *message.Duplicate) string { return cmp.Or(d.FirstID, d.FirstOffsetID) }
