package traffic

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/history"
	"github.com/wheelmq/wheelmq/test/wire"
)

// The consumer groups.
const (
	push        = "push"
	pushOrdered = "push-ordered"
	pop         = "pop"
	popOrdered  = "pop-ordered"
)

var consumerGroups = []string{push, pushOrdered, pop, popOrdered}

const (
	longPoll  = 2 * time.Second
	invisible = 3 * time.Second
	// batchPause lets messages gather, which saves requests. The group push never pauses: it must notice an early one.
	batchPause = 150 * time.Millisecond
)

// puller reads one queue with the requests of a push consumer. The group push keeps its position over a failover, like
// a client that stays up. The ordered one locks its queue and resumes at the broker's offset, as after a rebalance.
type puller struct {
	*Traffic
	group  string
	queue  int
	offset int64
}

// consume is a session.
func (p *puller) consume(ctx context.Context, c *wire.Conn) (step func(context.Context) error, err error) {
	if p.group == pushOrdered {
		err = p.takeQueue(ctx, c)
	}
	return func(ctx context.Context) error { return p.pull(ctx, c) }, err
}

func (p *puller) takeQueue(ctx context.Context, c *wire.Conn) error {
	answer, err := call(ctx, c, wire.LockBatchMQ, nil, fmt.Appendf(nil,
		`{"consumerGroup":%q,"clientId":"puller","mqSet":[{"brokerName":%q,"topic":%q,"queueId":%d}]}`,
		p.group, group.Name, Topic, p.queue))
	if err != nil {
		return err
	}
	if !bytes.Contains(answer.Body, []byte(Topic)) {
		return fmt.Errorf("queue %d is not locked: %s", p.queue, answer.Body)
	}
	p.offset, err = committed(ctx, c, p.request())
	return err
}

func (p *puller) request() wire.Pull {
	return wire.Pull{Group: p.group, Topic: Topic, QueueID: p.queue, Offset: p.offset, Suspend: longPoll}
}

// committed returns a group's offset in the queue of a pull, or 0.
func committed(ctx context.Context, c *wire.Conn, p wire.Pull) (int64, error) {
	answer, err := call(ctx, c, wire.QueryConsumerOffset, wire.Fields("consumerGroup=%s topic=%s queueId=%d", p.Group, p.Topic, p.QueueID), nil)
	if err != nil && (answer == nil || answer.Code != wire.QueryNotFound) {
		return 0, err
	}
	return number(answer, "offset"), nil
}

// commit commits the offset at which a pull begins.
func commit(ctx context.Context, c *wire.Conn, p wire.Pull) error {
	header := wire.Fields("consumerGroup=%s topic=%s queueId=%d commitOffset=%d", p.Group, p.Topic, p.QueueID, p.Offset)
	_, err := call(ctx, c, wire.UpdateConsumerOffset, header, nil)
	return err
}

// pull makes an error of an answer that does not say where to go on.
func pull(ctx context.Context, c *wire.Conn, p wire.Pull) (wire.Pulled, error) {
	got, err := c.Pull(ctx, p)
	if err == nil && !slices.Contains([]int{wire.Success, wire.PullNotFound, wire.PullRetryImmediately, wire.PullOffsetMoved}, got.Code) {
		err = fmt.Errorf("pull: %v", got.Frame)
	}
	return got, err
}

func (p *puller) pull(ctx context.Context, c *wire.Conn) error {
	got, err := pull(ctx, c, p.request())
	at := time.Now()
	if err != nil {
		return err
	}
	p.offset = got.NextBeginOffset
	if len(got.Messages) > 0 {
		err = commit(ctx, c, p.request())
	}
	for _, m := range got.Messages {
		p.recordDelivery(p.group, delivery(m, at, err == nil))
	}
	if p.group != push || len(got.Messages) == 0 {
		pause(ctx, batchPause)
	}
	return err
}

func delivery(m wire.Message, at time.Time, confirmed bool) history.Delivery {
	return history.Delivery{ID: idOf(m.Body), Queue: m.QueueID, Offset: m.QueueOffset, At: at, Confirmed: confirmed}
}

// popper pops from all queues. The group pop drops a tenth of the messages once, so that some are in flight at every
// failover and must come back.
type popper struct {
	*Traffic
	group   string
	random  *rand.Rand
	dropped map[string]bool
}

func (p *popper) pop(ctx context.Context, c *wire.Conn) error {
	began := time.Now()
	got, err := c.Pop(ctx, wire.Pop{
		Group: p.group, Topic: Topic, QueueID: wire.AnyQueue, Invisible: invisible, Poll: longPoll,
		Order: p.group == popOrdered,
	})
	at := time.Now()
	if err != nil {
		return err
	}
	if got.Code != wire.Success && got.Code != wire.PullNotFound && got.Code != wire.PollingTimeout {
		return fmt.Errorf("pop: %v", got.Frame)
	}
	for _, m := range got.Messages {
		if err == nil && !p.drops(idOf(m.Body)) {
			_, err = call(ctx, c, wire.AckMessage, m.HandleHeader(), nil)
			d := delivery(m.Message, at, err == nil && time.Since(began) < invisible)
			if m.Stored != Topic {
				d.Offset = history.Retried
			}
			p.recordDelivery(p.group, d)
		}
	}
	pause(ctx, batchPause)
	return err
}

func (p *popper) drops(id string) bool {
	if p.group != pop || p.dropped[id] || p.random.IntN(10) > 0 {
		return false
	}
	p.dropped[id] = true
	return true
}
