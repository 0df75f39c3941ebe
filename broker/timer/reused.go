package timer

import (
	"bytes"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/wheelmq/wheelmq/internal/base/notice"
	occasion "github.com/wheelmq/wheelmq/internal/model/property"
	"github.com/wheelmq/wheelmq/internal/model/spread"
	"github.com/wheelmq/wheelmq/message"
)

// recentIDs tells a retry from another message with the same ID: a Java Message that is changed and sent again keeps its ID.
// A slot holds the high half of an ID's hash, and the low half of the first content's hash. A nil table remembers nothing.
type recentIDs [4096]atomic.Uint64

func hashOfID(topic string, id []byte) uint64 { return 31*xxhash.Sum64String(topic) + xxhash.Sum64(id) }

// reused reports whether an ID first came with another content.
func (r *recentIDs) reused(id, content uint64) bool {
	if r == nil {
		return false
	}
	slot, entry := &r[id%uint64(len(r))], id>>32<<32|content<<32>>32
	first := slot.Load()
	if first>>32 != id>>32 && slot.CompareAndSwap(first, entry) {
		return false
	}
	first = slot.Load()
	return first>>32 == id>>32 && first != entry
}

// noticeReusedID takes a series whose key is its message ID.
func (a *Admission) noticeReusedID(rec *message.Record, id, rule string) {
	content := spread.Content(rec.Body, rec.Properties) + xxhash.Sum64String(rule)
	message.PropertyEach(rec.Properties, func(name, value []byte) {
		ofAttempt := name[0] == '_' || bytes.Contains(bytes.ToLower(name), []byte("trace")) // a retry may change these
		if occasion.Of(name).Name == "" && !ofAttempt {
			content += xxhash.Sum64(value)
		}
	})
	if a.recent.reused(hashOfID(rec.Topic, []byte(id)), content) {
		a.opts.Notices.PostAbout(notice.SeriesShareID, rec.Topic+" "+id, rec.Topic, id)
	}
}
