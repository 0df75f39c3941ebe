package explain

import (
	"context"
	"fmt"
	"strconv"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/message"
)

// expired explains a message without records whose id is older than the oldest stored record. For any other it
// returns notFound.
func (x *explainer) expired(ctx context.Context, id, topic string, notFound error) (Explanation, error) {
	x.e = Explanation{MsgID: id, State: Expired, Groups: []Group{}, Records: []Record{}}
	if found, err := x.hidden(ctx, topic, 0); found || err != nil {
		return x.e, err
	}
	for _, b := range x.brokers {
		table, err := x.c.Runtime(ctx, b)
		if err != nil {
			return x.e, err
		}
		first, err := strconv.ParseInt(table["commitLogMinOffset"], 10, 64)
		if err != nil || first <= 0 {
			continue // nothing was ever deleted
		}
		oldest, _ := strconv.ParseInt(table["earliestMessageTimeStamp"], 10, 64)
		kept := fmt.Sprintf("the oldest record that %s keeps is at %d, of %s", b.Name, first, instant(oldest))
		x.e.Sentence = x.deleted(id, first, oldest, kept)
		if x.e.Sentence != "" {
			return x.e, nil
		}
	}
	return x.e, notFound
}

// hidden explains a message that reached its topic since a time, and was purged or has outlived reserve.time there.
func (x *explainer) hidden(ctx context.Context, only string, sinceMs int64) (found bool, err error) {
	topic, storeMs, err := x.c.HiddenIn(ctx, x.e.MsgID, only)
	if topic == "" || storeMs < sinceMs {
		return false, err
	}
	x.e.State, x.e.Topic = Expired, topic
	x.e.Sentence = fmt.Sprintf("was stored in %s at %s, and has left it: the topic was purged, or its reserve.time has passed; "+
		"when and by whom is unknown", topic, instant(storeMs))
	return true, err
}

// deleted describes a message that is older than the oldest stored record; otherwise it returns "".
func (x *explainer) deleted(id string, first, oldest int64, kept string) string {
	if admin.IsOffsetID(id) {
		if _, offset, err := message.ParseOffsetID(id); err == nil && offset < first {
			return fmt.Sprintf("was deleted: its record was at %d, and %s", offset, kept)
		}
		return ""
	}
	if made, ok := admin.MadeAt(id, x.now); ok && made < oldest {
		return fmt.Sprintf("was deleted, if it was ever stored: its id was made at %s, and %s", instant(made), kept)
	}
	return ""
}
