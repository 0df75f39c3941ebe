package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// maxDuplicates is below MaxFound, so that a further note shows that there are more.
const maxDuplicates = 32

// Duplicates are the last dropped sends that repeat a message, or have its ID.
type Duplicates struct {
	Dropped []message.Duplicate `json:"dropped"`        // newest first
	More    bool                `json:"more,omitempty"` // there are older ones
}

// Own returns the last duplicate that had this ID and repeated a message with another one, or nil.
func (d Duplicates) Own(id string) *message.Duplicate {
	i := slices.IndexFunc(d.Dropped, func(dropped message.Duplicate) bool {
		return message.MeansID(id, dropped.ID) && dropped.FirstID != dropped.ID
	})
	if i < 0 {
		return nil
	}
	return &d.Dropped[i]
}

// In returns the duplicates that were sent to a topic, or all duplicates for the topic "".
func (d Duplicates) In(topic string) (own Duplicates) {
	for _, dropped := range d.Dropped {
		if topic == "" || dropped.Topic == topic {
			own.Dropped, own.More = append(own.Dropped, dropped), d.More
		}
	}
	return own
}

// Duplicates reads the brokers' notes for a unique key. A user who may not read them gets none.
func (c *Client) Duplicates(ctx context.Context, id string) (d Duplicates, err error) {
	brokers, err := c.anyBroker(ctx)
	if err != nil || id == "" {
		return d, err
	}
	notes, err := c.queryAt(ctx, brokers, message.TopicDedup, id, indexKey)
	if upper := message.UpperID(id); err == nil && len(notes) == 0 && upper != "" {
		notes, err = c.queryAt(ctx, brokers, message.TopicDedup, upper, indexKey)
	}
	slices.Reverse(notes)
	d.More = len(notes) > maxDuplicates
	for _, note := range notes[:min(len(notes), maxDuplicates)] {
		var dropped message.Duplicate
		if err := json.Unmarshal(note.Body, &dropped); err != nil {
			return d, fmt.Errorf("admin: note %s of a duplicate: %w", note.OffsetMsgID, err)
		}
		d.Dropped = append(d.Dropped, dropped)
	}
	return d, unless(err, remoting.NoPermission)
}
