package broker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// A Browse selects stored messages of a topic. Zero fields select all.
type Browse struct {
	Topic        string
	FromMs, ToMs int64          // store times in [FromMs, ToMs)
	Before       int64          // commit log offsets below this one
	SQL          *filter.Filter // an SQL92 filter
}

// A backCursor walks a queue from its end.
type backCursor struct {
	queue     *store.ConsumeQueue
	first, at int64
	unit      store.Unit
}

// Browse visits messages, newest first, until visit returns false or ctx ends. It returns the Before that continues
// the walk, or 0 at the end. Unlike a pull, it shows in no statistics. The view is valid only during the call.
func (b *Broker) Browse(ctx context.Context, q Browse, visit func(v *message.View) bool) (next int64, err error) {
	var cursors []*backCursor // by commit log offset
	step := func(c *backCursor) {
		c.at--
		if c.at < c.first {
			return
		}
		var ok bool
		if c.unit, ok = c.queue.Unit(c.at); ok {
			i, _ := slices.BinarySearchFunc(cursors, c, func(a, b *backCursor) int {
				return cmp.Compare(a.unit.CommitLogOffset, b.unit.CommitLogOffset)
			})
			cursors = slices.Insert(cursors, i, c)
		}
	}
	for _, queue := range b.store.Queues(q.Topic) {
		step(b.backCursor(queue, q))
	}
	for len(cursors) > 0 {
		c := cursors[len(cursors)-1]
		cursors, next = cursors[:len(cursors)-1], c.unit.CommitLogOffset
		v, record, err := b.store.Read(next, c.unit.Size)
		if err != nil {
			return next, fmt.Errorf("broker: topic %s, queue %d, offset %d: %w", q.Topic, c.queue.QueueID(), c.at, err)
		}
		more := (q.SQL != nil && !q.SQL.MatchRecord(record.Bytes)) || visit(&v)
		record.Release()
		step(c)
		if len(cursors) > 0 && (!more || ctx.Err() != nil) {
			return next, nil
		}
	}
	return 0, nil
}

// backCursor returns a cursor just past the newest selected message.
func (b *Broker) backCursor(queue *store.ConsumeQueue, q Browse) *backCursor {
	c := &backCursor{queue: queue, first: queue.Min(), at: queue.Max()}
	if q.FromMs > 0 {
		c.first = b.store.OffsetByTime(queue, q.FromMs, false)
	}
	if q.ToMs > 0 {
		c.at = b.store.OffsetByTime(queue, q.ToMs, false)
	}
	if q.Before > 0 {
		c.at = c.first + int64(sort.Search(int(c.at-c.first), func(i int) bool {
			u, ok := queue.Unit(c.first + int64(i))
			return ok && u.CommitLogOffset >= q.Before
		}))
	}
	return c
}
