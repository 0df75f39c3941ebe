package traffic

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/history"
	"github.com/wheelmq/wheelmq/test/wire"
)

// sharedTopic has one queue on each of two groups.
const sharedTopic = "reminders"

// sharedDelay is the longest delay but for far timers. A drain moves only what waits for more than five seconds.
const sharedDelay = 12 * time.Second

// shared is the state of the clients of sharedTopic.
type shared struct {
	routes []*router

	mu    sync.Mutex
	keyed []history.Send // acknowledged timers that nobody has tried to replace; each has its ID as its key
}

// startSharedConsumers creates the topic and reads it on both groups.
func (t *Traffic) startSharedConsumers() {
	t.tb.Helper()
	for _, g := range []*group.Group{t.brokers, t.opts.Second} {
		c := wire.Dial(t.tb, g.AwaitInSync().Addr)
		c.MustCreateTopic(t.tb, sharedTopic, 1)
		c.Close()
		route := t.others.startRouter(g, sharedTopic)
		t.shared.routes = append(t.shared.routes, route)
		p := &sharedPuller{Traffic: t}
		t.others.start("consumer at "+g.BrokerName, route.master, stepping(p.pull))
	}
}

func (t *Traffic) startSharedProducers() {
	for _, route := range t.shared.routes {
		p := &sharedProducer{Traffic: t, random: t.newRandom()}
		t.producers.start("keys at "+route.brokerName, route.master, stepping(p.send))
	}
}

// stepping returns a session that needs no preparation.
func stepping(step func(context.Context, *wire.Conn) error) session {
	return func(_ context.Context, c *wire.Conn) (func(context.Context) error, error) {
		return func(ctx context.Context) error { return step(ctx, c) }, nil
	}
}

type sharedPuller struct {
	*Traffic
	offset int64
}

func (p *sharedPuller) pull(ctx context.Context, c *wire.Conn) error {
	got, err := c.Pull(ctx, wire.Pull{Group: push, Topic: sharedTopic, Offset: p.offset, Suspend: longPoll})
	at := time.Now()
	if err != nil {
		return err
	}
	if got.Code != wire.Success && got.Code != wire.PullNotFound {
		return fmt.Errorf("pull: %v", got.Frame)
	}
	for _, m := range got.Messages {
		p.offset = m.QueueOffset + 1
		p.update(func(h *history.History) { h.Shared.Deliveries = append(h.Shared.Deliveries, delivery(m, at, true)) })
	}
	// A drain waits for this offset.
	return commit(ctx, c, wire.Pull{Group: push, Topic: sharedTopic, Offset: p.offset})
}

// sharedProducer sends timers to one group, and replaces and cancels those that went to either.
type sharedProducer struct {
	*Traffic
	random *rand.Rand
}

func (p *sharedProducer) send(ctx context.Context, c *wire.Conn) error {
	defer pause(ctx, time.Duration(p.random.Int64N(int64(100*time.Millisecond))))
	s, key := p.compose()
	return p.sendAs(ctx, c, s, key)
}

// Stock sends n far timers to a master of the topic of two groups, so that a drain has work for a while.
func (t *Traffic) Stock(master *group.Node, n int) {
	t.tb.Helper()
	c := wire.Dial(t.tb, master.Addr)
	defer c.Close()
	p := &sharedProducer{Traffic: t}
	var senders sync.WaitGroup
	const atOnce = 20
	for range atOnce {
		senders.Go(func() {
			for range n / atOnce {
				s := history.Send{ID: fmt.Sprint("stock-", t.serial.Add(1)), Kind: history.At, Began: time.Now()}
				s.Due = s.Began.Truncate(time.Millisecond).Add(t.opts.Far)
				if err := p.sendAs(t.tb.Context(), c, s, ""); err != nil {
					t.note("stock", err)
				}
			}
		})
	}
	senders.Wait()
}

func (p *sharedProducer) sendAs(ctx context.Context, c *wire.Conn, s history.Send, key string) error {
	request := wire.Send{Topic: sharedTopic, Body: []byte(s.ID), Properties: wire.Properties("UNIQ_KEY", s.ID)}
	add := func(name string, value any) { request.Properties += wire.Properties(name, fmt.Sprint(value)) }
	if key != "" {
		add("WMQ_TIMER_KEY", key)
	}
	switch s.Kind {
	case history.Cancel:
		add("WMQ_TIMER_CANCEL", true)
	case history.At:
		add("TIMER_DELIVER_MS", s.Due.UnixMilli())
	default:
		add("TIMER_DELAY_MS", s.Due.Sub(s.Began.Truncate(time.Millisecond)).Milliseconds())
	}
	answer, err := call(ctx, c, wire.SendMessageV2, request.Header(), request.Body)
	s.Ended = time.Now()
	if err == nil {
		host, offset, err := wire.ParseMsgID(answer.Ext["msgId"])
		assert.NoError(p.tb, err, "the answer to %s", s.ID)
		s.Broker, s.LogOffset = host.String(), offset
	}
	p.update(func(h *history.History) { h.Shared.Sends = append(h.Shared.Sends, s) })
	if s.Acknowledged() && key == s.ID {
		p.shared.offer(s)
	}
	return err
}

// compose returns a timer without a key, one with a new key, a replacement or a cancel.
func (p *sharedProducer) compose() (s history.Send, key string) {
	s = history.Send{ID: fmt.Sprint("reminder-", p.serial.Add(1)), Kind: history.After, Began: time.Now()}
	delay := time.Duration(1+p.random.Int64N(sharedDelay.Milliseconds())) * time.Millisecond
	s.Due = s.Began.Truncate(time.Millisecond).Add(delay)
	if p.random.IntN(3) == 0 {
		s.Kind, s.Due = history.At, s.Due.Add(p.opts.Far)
	}
	choice := p.random.IntN(8)
	if choice < 2 {
		return s, ""
	}
	if choice < 4 {
		s.Replaces = p.shared.take(p.random)
	}
	if s.Replaces == "" {
		return s, s.ID
	}
	if choice == 2 {
		s.Kind, s.Due = history.Cancel, time.Time{}
	}
	return s, s.Replaces
}

func (s *shared) offer(timer history.Send) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keyed = append(s.keyed, timer)
}

// take returns the key of a pending timer, or "".
func (s *shared) take(random *rand.Rand) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keyed = slices.DeleteFunc(s.keyed, func(timer history.Send) bool { return timer.Due.Before(time.Now()) })
	if len(s.keyed) == 0 {
		return ""
	}
	i := random.IntN(len(s.keyed))
	key := s.keyed[i].ID
	s.keyed = slices.Delete(s.keyed, i, i+1)
	return key
}
