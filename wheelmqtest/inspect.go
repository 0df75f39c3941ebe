package wheelmqtest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	"github.com/wheelmq/wheelmq/message"
)

// Aliases of package control's types.
type (
	Message    = control.Message
	Pending    = control.Pending
	Difference = control.Difference
	Exchange   = control.Exchange
	Moved      = control.Moved
	Until      = control.Until
)

// ToProduce is a message for Produce.
type ToProduce = control.Produce

// Produce stores a message as if a client had sent it, and returns its id (UNIQ_KEY).
func (mq *Broker) Produce(msg ToProduce) (msgID string) {
	mq.t.Helper()
	mq.within("produce to "+msg.Topic, operationTimeout, func(ctx context.Context) error {
		stored, err := mq.Control().Produce(ctx, msg)
		msgID = stored.MsgID
		return err
	})
	return msgID
}

// Messages returns a topic's messages in store order. An unknown topic has none.
func (mq *Broker) Messages(topic string) []Message {
	mq.t.Helper()
	list, err := mq.Control().Messages(topic)
	if !errors.Is(err, control.ErrNotFound) {
		mq.must("messages of "+topic, err)
	}
	return list
}

// LiteMessages returns the messages of one lite topic of a parent, in their order.
func (mq *Broker) LiteMessages(parent, liteTopic string) []Message {
	mq.t.Helper()
	return mq.Messages(lightname.OfLite(parent, liteTopic))
}

// DLQ returns a group's dead letters.
func (mq *Broker) DLQ(group string) []Message {
	mq.t.Helper()
	return mq.Messages(message.PrefixDLQ + group)
}

// Lag returns a group's uncommitted messages in a topic, or in all its topics if topic is "". Clients commit only
// every few seconds; WaitConsumed is faster.
func (mq *Broker) Lag(group, topic string) int64 {
	mq.t.Helper()
	lag, err := mq.Control().Lag(group, topic)
	mq.must("lag", err)
	return lag.Lag
}

// Differences returns the behaviours that the test has relied on and RocketMQ 5.5.0 lacks. With Profile("5.5.0") only
// those that cannot be disabled remain.
func (mq *Broker) Differences() []Difference { return mq.Control().Differences() }

func differenceTable(list []Difference) string {
	var out strings.Builder
	w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	for _, d := range list {
		fmt.Fprintf(w, "  %s\t%d×\tRocketMQ: %s\n", d.Name, d.Count, d.Real)
	}
	// Writes to a strings.Builder cannot fail.
	_ = w.Flush()
	return out.String()
}

// WaitMessages waits until a topic has at least n messages and returns all.
func (mq *Broker) WaitMessages(topic string, n int, timeout time.Duration) []Message {
	mq.t.Helper()
	mq.await(timeout, func() (bool, string) {
		have := mq.Control().Stored(topic)
		return have >= int64(n), fmt.Sprintf("topic %s has %s, want %d", topic, plural.Count(have, "message"), n)
	})
	return mq.Messages(topic)
}

// pollMillis is the real-time interval between checks of a condition.
const pollMillis = 2

// await polls a condition and fails the test with its description after the timeout.
func (mq *Broker) await(timeout time.Duration, holds func() (bool, string)) {
	mq.t.Helper()
	real := clock.Real{}
	deadline := real.NowMillis() + timeout.Milliseconds()
	for {
		ok, state := holds()
		if ok {
			return
		}
		if real.NowMillis() >= deadline {
			mq.t.Fatalf("wheelmqtest: after %v %s", timeout, state)
		}
		tasks.Pause(context.Background(), pollMillis*time.Millisecond)
	}
}

// Exchanges returns the last requests and their replies, oldest first. Periodic requests share one row. A failed test
// logs them.
func (mq *Broker) Exchanges() []Exchange { return mq.Control().Exchanges() }

// Pending returns the messages that are not yet due, in due order.
func (mq *Broker) Pending() []Pending {
	mq.t.Helper()
	var list []Pending
	mq.within("pending messages", operationTimeout, func(ctx context.Context) (err error) {
		list, err = mq.Control().Pending(ctx)
		return err
	})
	return list
}
