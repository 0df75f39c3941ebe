package lag

import (
	"cmp"
	"slices"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/internal/consume/expiry"
	"github.com/wheelmq/wheelmq/broker/internal/consume/retries"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// selection holds the settings that decide which records a group wants.
type selection struct {
	filters      []*filter.Filter // any may match
	keepsExpired bool
	topicTTLs    int64 // topic.Table.MessageTTLChanges
}

func (t selection) equal(other selection) bool {
	return slices.Equal(t.filters, other.filters) && t.keepsExpired == other.keepsExpired && t.topicTTLs == other.topicTTLs
}

// A reader judges the records of a queue as a group's pulls and pops would, and changes nothing.
type reader struct {
	Queue
	place
	selection
	from     int64 // the group wants nothing before this offset
	store    *store.Store
	expiry   *expiry.Service          // nil if nothing expires
	withheld func(*message.View) bool // by lanes; may be nil
	shared   bool                     // the queue may hold the retries of other groups
}

func (l *Left) readerOf(group string, q *store.ConsumeQueue) *reader {
	online, name := l.Clients.Group([]byte(group)), q.Topic()
	r := &reader{
		Queue: l.Meter.queue(group, online, q), place: place{pair{group, name}, q.QueueID()}, store: l.Store,
		withheld: l.Meter.Lanes.Withheld(group, name),
		shared:   retries.Ambiguous(name) && topicname.MayBeRetryOf(name, group),
	}
	r.selection = selection{l.filters(r.place, online), l.Groups.KeepsExpired(group), l.Topics.MessageTTLChanges()}
	if l.Expiry.MayExpire(name) {
		r.expiry = l.Expiry
	}
	r.from = r.Oldest
	if r.keepsExpired {
		r.from = r.Committed
	}
	start := l.Meter.Offsets.QueryStart([]byte(group), []byte(name), r.queueID)
	r.from = min(max(r.from, start), q.Max())
	return r
}

// FirstWanted returns the offset of the first message from an offset on that passes a group's filters, or the queue's
// end if none is near. The message may have expired since a member received it, but not before.
func (l *Left) FirstWanted(group string, q *store.ConsumeQueue, from int64) int64 {
	r := l.readerOf(group, q)
	r.expiry = nil
	from = max(from, l.Meter.Offsets.QueryStart([]byte(group), []byte(r.topic), r.queueID))
	for at := from; at < min(q.Max(), from+readsPerQueue); at++ {
		if r.wants(at) && !cmp.Or(l.Expiry.Describe(group, q, at), new(remoting.Expiry)).LeftOut {
			return at
		}
	}
	return q.Max()
}

// filters returns the filters of a group's last read and of the members. Without a known filter, everything matches.
func (l *Left) filters(p place, online *client.ConsumerGroup) (list []*filter.Filter) {
	group, name := []byte(p.group), []byte(p.topic)
	add := func(s *client.Subscription) {
		if s != nil {
			list = append(list, cmp.Or(s.Filter, filter.All))
		}
	}
	last := l.Meter.Offsets.Filter(group, name, p.queueID)
	_, pops := l.Meter.window(p.group, p.topic, p.queueID)
	switch {
	case message.IsDerived(p.topic), pops && last == nil: // a pop needs no subscription
		return []*filter.Filter{filter.All}
	case online != nil:
		for _, m := range online.Members {
			add(cmp.Or(online.MemberSubscription(m.Conn.ID(), name), online.Subscription(name)))
		}
	case !pops:
		add(l.Clients.Remembered(group, name))
	}
	if last != nil || len(list) == 0 {
		list = append(list, cmp.Or(last, filter.All))
	}
	return list
}

// wants reports whether the group has yet to handle the record at an offset. A record that cannot be read counts.
func (r *reader) wants(at int64) (wanted bool) {
	wanted = true
	var fault error
	defer store.CatchFault(&fault)
	u, ok := r.Stored.Unit(at)
	if !ok {
		return true
	}
	byTag := slices.ContainsFunc(r.filters, func(f *filter.Filter) bool { return !f.ByProperties() && f.Match(u.TagsCode) })
	if !byTag && !slices.ContainsFunc(r.filters, (*filter.Filter).ByProperties) {
		return false
	}
	addressed := message.IsAddressed(u.TagsCode)
	if byTag && !addressed && !r.shared && r.expiry == nil && r.withheld == nil {
		return true
	}
	v, record, err := r.store.Read(u.CommitLogOffset, u.Size)
	if err != nil {
		return true
	}
	defer record.Release()
	switch {
	case addressed && string(message.Addressee(v.Properties)) != r.group,
		r.shared && retries.IsForeign(&v, r.group),
		r.withheld != nil && r.withheld(&v):
		return false
	case r.expiry.Expired(&v) && (!r.keepsExpired || at < r.Pulled): // below Pulled, a read has already made the dead letter
		return false
	}
	return byTag || slices.ContainsFunc(r.filters, func(f *filter.Filter) bool { return f.ByProperties() && f.MatchRecord(record.Bytes) })
}
