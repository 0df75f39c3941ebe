package lanes

import (
	"bytes"

	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// outlivesSource reports whether a record is a copy whose source a purge or retention has removed from the same topic.
func (s *Service) outlivesSource(v *message.View) bool {
	if message.Addressee(v.Properties) == nil {
		return false
	}
	from, _ := message.PropertyGet(v.Properties, lane.PropertyLeft)
	src, ok := lane.ParseSource(from)
	if !ok || !bytes.Equal(src.Topic, v.Topic) {
		return false // the copy of a retry may outlive the retry
	}
	if s.standby.Load() {
		// The master may still have what a slave's own retention has deleted.
		rule, _ := s.opts.Store.RuleOf(string(v.Topic))
		return src.At < rule.Told
	}
	return s.opts.Store.Hidden(v.Topic, src.At)
}

// Copies counts the records below a queue offset that hand-overs have added. It may wait for the disk, and stops at a
// unit that cannot be read.
func (s *Service) Copies(q *store.ConsumeQueue, end int64) (copies int64) {
	if !s.refresh() {
		return 0
	}
	var fault error
	defer store.CatchFault(&fault)
	at := end
	for _, g := range s.groups.All() {
		if r := g.row.Load(); (r.HandedOver > 0 || r.Copying) && r.lists(q.Topic()) {
			at = min(at, q.Search(r.Topics[q.Topic()]))
		}
	}
	var units [256]store.Unit
	for at < end {
		n, err := q.Units(at, units[:min(int64(len(units)), end-at)])
		if err != nil || n == 0 {
			break
		}
		for _, u := range units[:n] {
			if message.IsAddressed(u.TagsCode) {
				copies++
			}
		}
		at += int64(n)
	}
	return copies
}
