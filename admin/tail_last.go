package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
)

// maxHeldBytes bounds the messages that wait while Last merges queues. It reads the others again at their turn.
const maxHeldBytes = 32 << 20

// A mark is the place of a message in store order, and in its queue.
type mark struct {
	storeMs, logOffset int64
	queue              int // an index of Ends
	offset             int64
}

func markOf(m *Message, topic string, queue int) mark {
	return mark{m.StoreMs, m.CommitLogOffset, queue, m.offsetIn(topic)}
}

func (a mark) compare(b mark) int {
	return cmp.Or(cmp.Compare(a.storeMs, b.storeMs), cmp.Compare(a.logOffset, b.logOffset), cmp.Compare(a.queue, b.queue))
}

// Last shows the last messages of a topic as they were stored.
func (c *Client) Last(ctx context.Context, t *Tail, show func(*Message) error) (Ends, error) {
	ends, err := c.ends(ctx, t)
	if err != nil {
		return nil, err
	}
	starts, oldest, err := c.lastStarts(ctx, t, ends)
	if err != nil {
		return nil, err
	}
	merge := queueMerge{client: c, tail: t, ends: ends}
	for queue, from := range starts {
		if err := merge.enter(ctx, &queueHead{mark: mark{queue: queue, offset: from}}); err != nil {
			return nil, err
		}
	}
	err = merge.each(ctx, func(m Message, at mark) error {
		if at.compare(oldest) < 0 { // the clock was set back
			return nil
		}
		return t.show(m, show)
	})
	return ends, err
}

// lastStarts returns where Last begins in each queue, and a mark before which Last shows nothing.
func (c *Client) lastStarts(ctx context.Context, t *Tail, ends Ends) (starts map[int]int64, oldest mark, err error) {
	starts = make(map[int]int64)
	var marks []mark
	for i, e := range ends {
		var own []mark
		if t.SinceMs != 0 {
			starts[i], err = c.offsetAt(ctx, e.broker, t.Topic, e.queue.ID, t.SinceMs)
		} else {
			own, err = c.lastMarks(ctx, t, ends, i)
		}
		if err != nil {
			return nil, oldest, err
		}
		marks = append(marks, own...)
		slices.SortFunc(marks, mark.compare)
		marks = lastOf(marks, t.Last)
	}
	for _, m := range slices.Backward(marks) {
		if from, known := starts[m.queue]; !known || m.offset < from {
			starts[m.queue] = m.offset
		}
		oldest = m
	}
	return starts, oldest, nil
}

func lastOf(marks []mark, n int) []mark { return marks[max(0, len(marks)-max(0, n)):] }

// lastMarks reads backwards from a queue's end until enough messages pass the filter.
func (c *Client) lastMarks(ctx context.Context, t *Tail, ends Ends, queue int) ([]mark, error) {
	e := &ends[queue]
	for back := int64(t.Last); ; back *= 4 {
		from := max(e.queue.Min, e.queue.Max-back)
		var marks []mark
		err := c.walkQueue(ctx, t, e, from, func(batch []Message, _ int64) error {
			for i := range batch {
				marks = append(marks, markOf(&batch[i], t.Topic, queue))
			}
			marks = lastOf(marks, t.Last)
			return nil
		})
		if err != nil || len(marks) >= t.Last || from == e.queue.Min {
			return marks, err
		}
	}
}

// A queueMerge reads several queues in store order.
type queueMerge struct {
	client *Client
	tail   *Tail
	ends   Ends
	heads  []*queueHead // the oldest is last
	held   int          // bytes
}

// A queueHead is the next message of a queue.
type queueHead struct {
	mark
	batch []Message // begins with that message, or is empty
	bytes int
}

func (m *queueMerge) each(ctx context.Context, visit func(Message, mark) error) error {
	for len(m.heads) > 0 {
		h := m.heads[len(m.heads)-1]
		m.heads = m.heads[:len(m.heads)-1]
		if err := m.fill(ctx, h); err != nil {
			return err
		}
		if len(h.batch) == 0 {
			continue // retention has deleted the rest
		}
		if err := visit(h.batch[0], h.mark); err != nil {
			return err
		}
		h.offset = h.batch[0].offsetIn(m.tail.Topic) + 1
		h.batch = h.batch[1:]
		if err := m.enter(ctx, h); err != nil {
			return err
		}
	}
	return nil
}

// enter puts a head in its place, unless its queue has ended.
func (m *queueMerge) enter(ctx context.Context, h *queueHead) error {
	if err := m.fill(ctx, h); err != nil || len(h.batch) == 0 {
		return err
	}
	h.mark = markOf(&h.batch[0], m.tail.Topic, h.queue)
	if m.held > maxHeldBytes {
		m.drop(h)
	}
	at, _ := slices.BinarySearchFunc(m.heads, h, func(a, b *queueHead) int { return b.compare(a.mark) })
	m.heads = slices.Insert(m.heads, at, h)
	return nil
}

// fill reads a batch if a head has none.
func (m *queueMerge) fill(ctx context.Context, h *queueHead) error {
	if len(h.batch) > 0 {
		return nil
	}
	m.drop(h)
	err := m.client.walkQueue(ctx, m.tail, &m.ends[h.queue], h.offset, func(batch []Message, _ int64) error {
		if len(batch) == 0 {
			return nil
		}
		h.batch = batch
		return errFound
	})
	for i := range h.batch {
		h.bytes += len(h.batch[i].Body)
	}
	m.held += h.bytes
	if errors.Is(err, errFound) {
		return nil
	}
	return err
}

func (m *queueMerge) drop(h *queueHead) {
	m.held -= h.bytes
	h.batch, h.bytes = nil, 0
}
