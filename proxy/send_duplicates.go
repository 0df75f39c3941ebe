package proxy

import (
	"strconv"
	"strings"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/proxy/backend"
	"github.com/wheelmq/wheelmq/remoting"
)

// answerDuplicates gives each dropped message the ID and the offset of the one that it repeats, and says so in its status.
func answerDuplicates(entries []*v2.SendResultEntry, r *backend.Request) {
	for i, text := range listed(r, remoting.FieldQueueOffsets, len(entries)) {
		entries[i].Offset, _ = strconv.ParseInt(text, 10, 64) // a broker has written it
	}
	if r.Field(remoting.FieldDuplicates) == nil {
		return
	}
	firstIDs := listed(r, remoting.FieldFirstIDs, len(entries))
	if len(entries) == 1 {
		firstIDs = []string{string(r.Field("transactionId"))}
	}
	for i, id := range firstIDs {
		if e := entries[i]; id != "" {
			e.MessageId, e.Status = id, &v2.Status{Code: e.Status.Code, Message: e.Status.Message + " (duplicate)"}
		}
	}
}

// listed returns a field of the answer that has an element for each message, or nil.
func listed(r *backend.Request, field string, messages int) []string {
	if text := r.Field(field); len(text) > 0 {
		if list := strings.Split(string(text), ","); len(list) == messages {
			return list
		}
	}
	return nil
}
