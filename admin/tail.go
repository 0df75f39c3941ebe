package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/remoting"
)

// followWait is how long a broker holds a pull of Follow.
const followWait = 15 * time.Second

// Tail selects the messages to read.
type Tail struct {
	Topic   string // or a light queue
	QueueID int32  // negative: all queues
	Filter  Filter
	Last    int   // how many of the last messages
	SinceMs int64 // if not 0, read everything since this Unix millisecond instead
}

// end is the next offset to read in one queue.
type end struct {
	broker Broker
	queue  Queue
	at     int64
}

// Ends are the offsets at which Follow continues after Last.
type Ends []end

// Unwritten reports whether none of the queues has ever had a message.
func (e Ends) Unwritten() bool { return !slices.ContainsFunc(e, func(e end) bool { return e.at > 0 }) }

// Last shows the last messages of a topic as they were stored.
func (c *Client) Last(ctx context.Context, t *Tail, show func(*Message) error) (Ends, error) {
	ends, err := c.ends(ctx, t)
	if err != nil {
		return nil, err
	}
	var found []Message
	for i := range ends {
		list, err := c.lastOf(ctx, t, &ends[i])
		if err != nil {
			return nil, err
		}
		found = append(found, list...)
	}
	found = inOrder(found)
	if t.SinceMs == 0 && len(found) > t.Last {
		found = found[len(found)-t.Last:]
	}
	for _, m := range found {
		m.Decompress() // a copy, so that only one content is held at a time
		if err := show(&m); err != nil {
			return nil, err
		}
	}
	return ends, nil
}

// ends returns the end offsets of the selected queues.
func (c *Client) ends(ctx context.Context, t *Tail) (list Ends, err error) {
	route, err := c.readRoute(ctx, t.Topic)
	if err != nil {
		return nil, err
	}
	for _, b := range route.Brokers {
		queues, err := c.queuesOf(ctx, b, t.Topic)
		if err != nil {
			return nil, err
		}
		for _, q := range queues {
			if t.QueueID < 0 || q.ID == t.QueueID {
				list = append(list, end{b, q, q.Max})
			}
		}
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("admin: queue %d of topic %q: %w", t.QueueID, t.Topic, ErrNotFound)
	}
	return list, nil
}

// lastOf reads backwards from a queue's end until enough messages pass the filter.
func (c *Client) lastOf(ctx context.Context, t *Tail, e *end) ([]Message, error) {
	if t.SinceMs != 0 {
		from, err := c.offsetAt(ctx, e.broker, t.Topic, e.queue.ID, t.SinceMs)
		if err != nil {
			return nil, err
		}
		return c.readQueue(ctx, t, e, from)
	}
	for back := int64(t.Last); ; back *= 4 {
		from := max(e.queue.Min, e.queue.Max-back)
		list, err := c.readQueue(ctx, t, e, from)
		if err != nil || len(list) >= t.Last || from == e.queue.Min {
			return list[max(0, len(list)-t.Last):], err
		}
	}
}

// readQueue reads from an offset up to the end.
func (c *Client) readQueue(ctx context.Context, t *Tail, e *end, from int64) (list []Message, err error) {
	for from < e.queue.Max {
		got, err := c.pullStored(ctx, e.broker, Pull{Topic: t.Topic, Queue: e.queue, From: from, Filter: t.Filter})
		if err != nil {
			return nil, err
		}
		for _, m := range got.Messages {
			if m.offsetIn(t.Topic) < e.queue.Max {
				list = append(list, m)
			}
		}
		if got.Next <= from {
			break
		}
		from = got.Next
	}
	return list, nil
}

// Follow shows new messages until ctx ends or a broker refuses. It retries unreachable brokers, and continues at a
// group's new master.
func (c *Client) Follow(ctx context.Context, t *Tail, ends Ends, show func(*Message) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var mu sync.Mutex // one message at a time
	inTurn := func(m *Message) error {
		mu.Lock()
		defer mu.Unlock()
		m.Decompress()
		return show(m)
	}
	var all sync.WaitGroup
	for i := range ends {
		all.Go(func() {
			if err := c.follow(ctx, t, &ends[i], inTurn); err != nil {
				cancel(err)
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

func (c *Client) follow(ctx context.Context, t *Tail, e *end, show func(*Message) error) error {
	for ctx.Err() == nil {
		got, err := c.pullStored(ctx, e.broker, Pull{Topic: t.Topic, Queue: e.queue, From: e.at, Filter: t.Filter, Wait: followWait})
		if err != nil && c.moveToMaster(ctx, t.Topic, e) {
			continue
		}
		var gone *UnreachableError
		if errors.As(err, &gone) || hasCode(err, remoting.SystemBusy) || hasCode(err, remoting.ServiceNotAvailable) {
			if !c.pauseBeforeRetry(ctx) {
				return nil
			}
			continue
		}
		if err != nil {
			return err
		}
		for _, m := range got.Messages {
			if err := show(&m); err != nil {
				return err
			}
		}
		e.at = got.Next
	}
	return nil
}

// moveToMaster points e at its group's master, and reports whether that is another broker.
func (c *Client) moveToMaster(ctx context.Context, topic string, e *end) bool {
	route, err := c.readRoute(ctx, topic)
	if err != nil {
		return false // the caller handles the broker's error
	}
	master := route.Broker(e.broker.Name)
	if master.Addr == "" || master.Addr == e.broker.Addr {
		return false
	}
	e.broker = master
	return true
}

// retryMs is the pause before an unreachable broker is tried again.
const retryMs = 500

// pauseBeforeRetry sleeps and reports whether ctx is still live.
func (c *Client) pauseBeforeRetry(ctx context.Context) bool {
	timer := clock.Real{}.NewTimer()
	timer.Arm(clock.Real{}.NowMillis() + retryMs)
	defer timer.Disarm()
	select {
	case <-timer.C():
		return true
	case <-ctx.Done():
		return false
	}
}
