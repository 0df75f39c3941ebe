package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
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
	// StoredBodies leaves compressed bodies as they are.
	StoredBodies bool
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

// show hands a copy of a message on, so that only one content is held at a time.
func (t *Tail) show(m Message, to func(*Message) error) error {
	if !t.StoredBodies {
		m.Decompress()
	}
	return to(&m)
}

// ends returns the end offsets of the selected queues.
func (c *Client) ends(ctx context.Context, t *Tail) (list Ends, err error) {
	err = c.eachOfTopic(ctx, t.Topic, func(b Broker) error {
		queues, err := c.queuesOf(ctx, b, t.Topic)
		for _, q := range queues {
			if t.QueueID < 0 || q.ID == t.QueueID {
				list = append(list, end{b, q, q.Max})
			}
		}
		return err
	})
	if err == nil && len(list) == 0 {
		err = fmt.Errorf("admin: queue %d of topic %q: %w", t.QueueID, t.Topic, ErrNotFound)
	}
	return list, err
}

// errFound ends a walk early.
var errFound = errors.New("found")

// walkQueue gives visit each batch from an offset up to the end, with the offset that it has reached.
func (c *Client) walkQueue(ctx context.Context, t *Tail, e *end, from int64, visit func(batch []Message, reached int64) error) error {
	for from < e.queue.Max {
		got, err := c.pullStored(ctx, e.broker, Pull{Topic: t.Topic, Queue: e.queue, From: from, Filter: t.Filter})
		if err != nil {
			return err
		}
		batch := slices.DeleteFunc(got.Messages, func(m Message) bool { return m.offsetIn(t.Topic) >= e.queue.Max })
		if err := visit(batch, min(got.Next, e.queue.Max)); err != nil || got.Next <= from {
			return err
		}
		from = got.Next
	}
	return nil
}

// All shows the messages that a topic has now, queue after queue, and holds only one batch at a time. It ignores t.Last.
// progress is told how many offsets are read.
func (c *Client) All(ctx context.Context, t *Tail, progress func(done, total int64), show func(*Message) error) error {
	ends, err := c.ends(ctx, t)
	if err != nil {
		return err
	}
	starts, done, total := make([]int64, len(ends)), int64(0), int64(0)
	for i, e := range ends {
		starts[i] = e.queue.Min
		if t.SinceMs != 0 {
			if starts[i], err = c.offsetAt(ctx, e.broker, t.Topic, e.queue.ID, t.SinceMs); err != nil {
				return err
			}
		}
		total += e.queue.Max - starts[i]
	}
	for i, from := range starts {
		err := c.walkQueue(ctx, t, &ends[i], from, func(batch []Message, reached int64) error {
			err := inTurn(batch, func(m Message) error { return t.show(m, show) })
			progress(done+reached-from, total)
			return err
		})
		if err != nil {
			return err
		}
		done += ends[i].queue.Max - from
	}
	return nil
}

// AwaitTopic returns when a topic exists, and reports whether the topic was missing at first. It calls waiting before a wait.
func (c *Client) AwaitTopic(ctx context.Context, topic string, waiting func()) (waited bool, err error) {
	for {
		_, err := c.readRoute(ctx, topic)
		// A server that is gone may be on its way back with the topic.
		if !errors.Is(err, ErrNotFound) && !(waited && errors.As(err, new(*UnreachableError))) {
			return waited, err
		}
		if !waited {
			waiting()
			waited = true
		}
		if !tasks.Pause(ctx, retryMs*time.Millisecond) {
			return true, ctx.Err()
		}
	}
}

// Follow shows new messages until ctx ends or a broker refuses. It retries unreachable brokers, and continues at a
// group's new master.
func (c *Client) Follow(ctx context.Context, t *Tail, ends Ends, show func(*Message) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var mu sync.Mutex // one message at a time
	showOne := func(m Message) error {
		mu.Lock()
		defer mu.Unlock()
		return t.show(m, show)
	}
	tasks.Each(ends, func(i int, _ end) {
		if err := c.follow(ctx, t, &ends[i], showOne); err != nil {
			cancel(err)
		}
	})
	return context.Cause(ctx)
}

func (c *Client) follow(ctx context.Context, t *Tail, e *end, show func(Message) error) error {
	for ctx.Err() == nil {
		got, err := c.pullStored(ctx, e.broker, Pull{Topic: t.Topic, Queue: e.queue, From: e.at, Filter: t.Filter, Wait: followWait})
		if err != nil && c.moveToMaster(ctx, t.Topic, e) {
			continue
		}
		if errors.As(err, new(*UnreachableError)) || hasCode(err, remoting.SystemBusy, remoting.ServiceNotAvailable) {
			tasks.Pause(ctx, retryMs*time.Millisecond)
			continue
		}
		if err != nil {
			return err
		}
		if err := inTurn(got.Messages, show); err != nil {
			return err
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
