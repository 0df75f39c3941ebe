package bulk

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/bitset"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// marks are the dead letters of one queue that were sent back or have moved. They stay in their topic until retention deletes them.
type marks struct {
	bitset.Set
	// Moved are those among them that another broker group has taken over.
	Moved bitset.Set `json:"moved,omitzero"`
	// Last is the highest marked log offset. A queue that starts after it was deleted and reuses its offsets.
	Last int64 `json:"last"`
}

// marksOf returns the marks of a queue. The caller holds mu.
func (s *Service) marksOf(q *store.ConsumeQueue) *marks {
	name := q.Topic() + "@" + strconv.Itoa(int(q.QueueID()))
	m := s.table.Resent[name]
	if first, ok := q.Unit(q.Min()); m == nil || (ok && first.CommitLogOffset > m.Last) {
		m = &marks{Last: -1}
		s.table.Resent[name] = m
	}
	m.Keep(q.Min(), q.Max())
	m.Moved.Keep(q.Min(), q.Max())
	return m
}

// queueOf returns the queue that holds a record, or nil if its topic was deleted.
func (s *Service) queueOf(v *message.View) *store.ConsumeQueue {
	if q := s.opts.Store.Queue(v.Topic, v.QueueID); q != nil {
		if u, ok := q.Unit(v.QueueOffset); ok && u.CommitLogOffset == v.CommitLogOffset {
			return q
		}
	}
	return nil
}

// markResent marks a dead letter. The caller holds mu.
func (s *Service) markResent(v *message.View) {
	if q := s.queueOf(v); q != nil {
		m := s.marksOf(q)
		m.Add(v.QueueOffset)
		m.Last = max(m.Last, v.CommitLogOffset)
	}
}

// DeadLetterGroups returns the groups that have stored dead letters, by name.
func (s *Service) DeadLetterGroups() []DeadLetterGroup {
	list := []DeadLetterGroup{}
	for _, topic := range s.opts.Store.QueueTopics() {
		group, ok := topicname.CutDeadLetter(topic)
		if !ok {
			continue
		}
		g := DeadLetterGroup{Group: group}
		for _, q := range s.opts.Store.Queues(topic) {
			marked, moved := s.countMarks(q)
			last, _ := s.opts.Store.StoreTimestamp(q, q.Max()-1)
			g.Messages = g.Messages + q.Max() - q.Min() - marked
			g.Resent += marked - moved
			g.LastMs = max(g.LastMs, last)
		}
		if g.Messages+g.Resent > 0 {
			list = append(list, g)
		}
	}
	slices.SortFunc(list, func(a, b DeadLetterGroup) int { return cmp.Compare(a.Group, b.Group) })
	return list
}

func (s *Service) countMarks(q *store.ConsumeQueue) (marked, moved int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.marksOf(q)
	return m.Count(), m.Moved.Count()
}

// markMoved marks a dead letter that another broker group has taken over. The caller holds mu.
func (s *Service) markMoved(v *message.View) {
	s.markResent(v)
	if q := s.queueOf(v); q != nil {
		s.marksOf(q).Moved.Add(v.QueueOffset)
	}
}

// resent returns a copy of a queue's marks.
func (s *Service) resent(q *store.ConsumeQueue) bitset.Set {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.marksOf(q).Clone()
}

// Position orders the dead letters of a group.
type Position struct {
	QueueID         int32
	CommitLogOffset int64
}

// EachDeadLetter visits the selected dead letters of a group that were not sent back, from a position on, until visit
// returns an error. Their IDs are offset message IDs. unread counts the damaged records.
func (s *Service) EachDeadLetter(
	ctx context.Context, group string, sel Selection, from Position, visit func(v *message.View) error,
) (unread int64, err error) {
	if err := sel.check(isOffsetID); err != nil {
		return 0, err
	}
	topic := message.PrefixDLQ + group
	if s.opts.Topics.Get([]byte(topic)) == nil {
		return 0, fmt.Errorf("group %q has no dead letters: topic %q %w", group, topic, ErrNotFound)
	}
	named := make(map[int64]bool)
	for _, id := range sel.IDs {
		_, offset, _ := message.ParseOffsetID(id) // checked above
		named[offset] = true
	}
	for _, q := range s.opts.Store.Queues(topic) {
		if q.QueueID() < from.QueueID {
			continue
		}
		resent := s.resent(q)
		n, err := s.opts.Store.Walk(q, from.CommitLogOffset, clock.Never, func(v *message.View) error {
			if resent.Has(v.QueueOffset) || (len(named) > 0 && !named[v.CommitLogOffset]) ||
				!sel.Matches(Origin(v), v.StoreTimestamp, v.Properties) {
				return ctx.Err()
			}
			return visit(v)
		})
		if unread += n; err != nil {
			return unread, err
		}
		from.CommitLogOffset = 0
	}
	return unread, nil
}

func isOffsetID(id string) bool {
	_, _, err := message.ParseOffsetID(id)
	return err == nil
}

// eachToResend visits the dead letters that a change selects.
func (s *Service) eachToResend(ctx context.Context, c *Change, visit func(*candidate) error) (unread int64, err error) {
	receiver := c.Group
	if c.ToTopic {
		receiver = ""
	}
	return s.EachDeadLetter(ctx, c.Group, c.Selection, Position{}, func(v *message.View) error {
		if v.CommitLogOffset >= c.Before {
			return nil
		}
		apply := func(tag []byte) error {
			if q := s.queueOf(v); q == nil || s.marksOf(q).Has(v.QueueOffset) {
				return errGone
			}
			_, err := s.send(v, receiver, tag)
			return err
		}
		return visit(&candidate{topic: Origin(v), timeMs: v.StoreTimestamp, tag: tag{source: v.CommitLogOffset}, apply: apply})
	})
}
