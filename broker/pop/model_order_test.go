package pop_test

import (
	"fmt"
	"slices"
	"strconv"

	"pgregory.net/rapid"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func (m *model) sendOrdered(rt *rapid.T) {
	for range rapid.IntRange(1, 5).Draw(rt, "messages") {
		m.sent++
		body := strconv.Itoa(m.sent)
		m.send("O", 0, body)
		m.ordered.bodies = append(m.ordered.bodies, body)
	}
}

func (m *model) popOrdered(rt *rapid.T) {
	m.tick()
	o := &m.ordered
	n, ms := rapid.IntRange(1, 4).Draw(rt, "n"), invisible(rt)
	attempt := rapid.SampledFrom([]string{"", "a", "b"}).Draw(rt, "attempt")
	same := attempt != "" && attempt == o.attempt && len(o.block) > 0
	blocked := false
	for _, b := range o.block {
		blocked = blocked || !b.acked && b.due > m.clock.NowMillis()
	}
	got := m.popAs(inOrder, n, ms, true, attempt)
	if len(o.acked) > 0 && slices.Max(o.acked) > o.next {
		open := 0
		for _, b := range o.block {
			if !b.acked {
				open++
			}
		}
		n = min(n, open)
	}
	var want []string
	for at := o.next; at < len(o.bodies) && len(want) < n; at++ {
		if !slices.Contains(o.acked, at) {
			want = append(want, o.bodies[at])
		}
	}
	if blocked && !same {
		want = nil
	}
	require.Equal(rt, bodies(got), fmt.Sprint(bodiesOf(want)))
	if len(got) == 0 {
		return
	}
	was := o.block
	o.block, o.attempt, o.popTime = nil, attempt, got[0].popTime
	for _, h := range got {
		b := orderedMessage{offset: h.offset, due: h.popTime + ms}
		for _, w := range was {
			if w.offset == h.offset {
				if b.count = w.count + 1; same {
					b.count = w.count
				}
			}
		}
		require.Equal(rt, h.times, b.count, "offset %d was popped this many times before", h.offset)
		o.block = append(o.block, b)
	}
	// A message that this pop did not reach keeps its count while a later one is acknowledged.
	for _, w := range was {
		if !w.acked && w.offset > got[len(got)-1].offset && len(o.acked) > 0 && int(w.offset) < slices.Max(o.acked) {
			w.due = o.popTime
			o.block = append(o.block, w)
		}
	}
	m.settled()
}

// resetOrdered resets the queue to its current offset or a little before, and pops.
func (m *model) resetOrdered(rt *rapid.T) {
	o := &m.ordered
	o.next, o.block, o.acked = max(0, o.next-rapid.IntRange(0, 2).Draw(rt, "back")), nil, nil
	m.offsets.Reset("G", "O", 0, int64(o.next))
	m.popOrdered(rt)
}

func bodiesOf(list []string) string {
	var handles []handle
	for _, b := range list {
		handles = append(handles, handle{body: b})
	}
	return bodies(handles)
}

func (m *model) anyOrdered(rt *rapid.T) (b *orderedMessage, h handle, valid bool) {
	o := &m.ordered
	if len(o.bodies) == 0 {
		return nil, h, false
	}
	h = handle{key: inOrder, popTime: o.popTime - rapid.SampledFrom([]int64{0, 0, 0, 1}).Draw(rt, "stale")}
	h.offset = rapid.Int64Range(max(0, int64(o.next)-1), min(int64(o.next+4), int64(len(o.bodies)))).Draw(rt, "offset")
	for i := range o.block {
		if o.block[i].offset == h.offset && h.popTime == o.popTime && !o.block[i].acked {
			return &o.block[i], h, true
		}
	}
	return nil, h, false
}

func (m *model) ackOrdered(rt *rapid.T) {
	b, h, valid := m.anyOrdered(rt)
	if h.popTime == 0 {
		return
	}
	require.Equal(rt, m.ack(h), valid, "the acknowledgement of %+v in order has effect", h)
	if !valid {
		return
	}
	b.acked = true
	o := &m.ordered
	o.acked = append(o.acked, int(b.offset))
	for slices.Contains(o.acked, o.next) {
		o.next++
	}
}

func (m *model) changeOrdered(rt *rapid.T) {
	b, h, valid := m.anyOrdered(rt)
	if h.popTime == 0 {
		return
	}
	ms := invisible(rt)
	_, ok := m.change(h, ms)
	require.Equal(rt, ok, valid, "the change of %+v in order has effect", h)
	if valid {
		b.due = m.clock.NowMillis() + ms
	}
}
