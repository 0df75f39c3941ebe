package explain

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// expired explains a message without records whose id is older than the oldest stored record. For any other it
// returns notFound, with how far back the logs reach.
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
		kept := fmt.Sprintf("the oldest record on %s is at commit log offset %d, stored at %s", b.Name, first, instant(oldest))
		if says := x.deleted(id, first, oldest, kept); says != "" {
			x.e.is(Expired, says)
			return x.e, nil
		}
		notFound = fmt.Errorf("%w; retention may have deleted it: %s", notFound, kept)
	}
	return x.e, notFound
}

// hidden explains a message that reached its topic since a time, and was purged or has outlived reserve.time there.
func (x *explainer) hidden(ctx context.Context, only string, sinceMs int64) (found bool, err error) {
	topic, storeMs, err := x.c.HiddenIn(ctx, x.e.MsgID, only)
	if topic == "" || storeMs < sinceMs {
		return false, err
	}
	x.e.Topic = topic
	cause, err := x.lossSince(ctx, topic, storeMs)
	x.e.is(Expired, fmt.Sprintf("was stored in %s at %s, and has since been deleted: the topic was purged, or its reserve.time has expired; %s",
		topic, instant(storeMs), cause))
	return true, err
}

// lossSince names what the first group with a loss has lost of a topic since a time. A loss has a count, but no IDs.
func (x *explainer) lossSince(ctx context.Context, topic string, sinceMs int64) (says string, err error) {
	var groups []string
	if !x.brief {
		groups, err = x.c.Readers(ctx, topic)
	}
	for i := 0; i < len(groups) && err == nil; i++ {
		var lag admin.GroupLag
		lag, err = x.c.Lag(ctx, groups[i])
		for _, loss := range lag.UnreadDeleted {
			if loss.Topic == topic && loss.AtMs >= sinceMs {
				return fmt.Sprintf("%s: %s; whether that includes this message is unknown", loss.Broker, loss), err
			}
		}
	}
	if refusal, ok := errors.AsType[*remoting.Error](err); errors.Is(err, admin.ErrNotFound) || (ok && refusal.Code == remoting.NoPermission) {
		err = nil // the topic is deleted, or the user may not see its groups
	}
	return "the time and cause are unknown", err
}

// deleted describes a message that is older than the oldest stored record; otherwise it returns "".
func (x *explainer) deleted(id string, first, oldest int64, kept string) string {
	if admin.IsOffsetID(id) {
		if _, offset, err := message.ParseOffsetID(id); err == nil && offset < first {
			return fmt.Sprintf("was deleted: its record was at commit log offset %d, and %s", offset, kept)
		}
		return ""
	}
	if made, ok := admin.MadeAt(id, x.now); ok && made < oldest {
		return fmt.Sprintf("was deleted, if it was ever stored: its ID was generated at %s, and %s", instant(made), kept)
	}
	return ""
}
