package wheelmqtest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/text/plural"
)

// advanceTimeout bounds the real time of one advance.
const advanceTimeout = 5 * time.Minute

// Now returns the time of the message clock, virtual or real.
func (mq *Broker) Now() time.Time {
	mq.t.Helper()
	state, err := mq.Control().Clock()
	mq.must("clock", err)
	return time.UnixMilli(state.NowMs)
}

// Advance moves the clock forward by d. When it returns, every message that became due is in its topic, in due order, and
// push consumers have processed it. Retries and transaction checks on the way run as they would in real time. A client that does
// not respond is left behind after at most 10 s, and logged.
func (mq *Broker) Advance(d time.Duration) Moved {
	mq.t.Helper()
	return mq.advance("advance", func(ctx context.Context) (Moved, error) { return mq.Control().Advance(ctx, d) })
}

// AdvanceWithoutWaiting is Advance as if all clients hung for that long. Use it to let a transaction or an invisible time expire.
func (mq *Broker) AdvanceWithoutWaiting(d time.Duration) Moved {
	mq.t.Helper()
	return mq.advance("advance", func(ctx context.Context) (Moved, error) { return mq.Control().AdvanceWithoutWaiting(ctx, d) })
}

// AdvanceToNext waits until clients are idle, moves the clock to the next due time and delivers the due messages.
// It returns false if nothing is pending.
func (mq *Broker) AdvanceToNext() bool {
	mq.t.Helper()
	moved := mq.advance("advance to the next message", func(ctx context.Context) (Moved, error) {
		moved, err := mq.Control().AdvanceToNext(ctx)
		if errors.Is(err, control.ErrNothingPending) {
			return moved, nil
		}
		return moved, err
	})
	return moved.Steps > 0
}

// AdvanceUntil moves the clock from one due time to the next until cond holds. It waits for consumers before each
// step, so a failing consumer runs through all its retries. The test fails if cond does not hold within limit of
// message time, or after 45 real seconds without progress. cond must not move the clock.
func (mq *Broker) AdvanceUntil(cond func() bool, limit time.Duration) Moved {
	mq.t.Helper()
	return mq.advance("advance until", func(ctx context.Context) (Moved, error) {
		return mq.Control().AdvanceUntil(ctx, func() (bool, error) { return cond(), nil }, limit)
	})
}

// AutoSkip moves the clock to the next due time whenever consumers are idle. It ends with stop, Clear, Reset or the test.
func (mq *Broker) AutoSkip() (stop func()) {
	mq.t.Helper()
	mq.must("auto-skip", mq.Control().SetAutoSkip(true))
	return func() {
		mq.t.Helper()
		mq.must("auto-skip", mq.Control().SetAutoSkip(false))
	}
}

func (mq *Broker) advance(what string, step func(context.Context) (Moved, error)) (moved Moved) {
	mq.t.Helper()
	mq.within(what, advanceTimeout, func(ctx context.Context) (err error) {
		moved, err = step(ctx)
		return err
	})
	if moved.Warning != "" {
		mq.t.Logf("wheelmqtest: %s: %s", what, moved.Warning)
	}
	return moved
}

// WaitConsumed waits, in real time, until a group has successfully consumed n messages since the start or Clear. It
// does not depend on the clients' periodic offset commits.
func (mq *Broker) WaitConsumed(group string, n int, timeout time.Duration) {
	mq.t.Helper()
	mq.await(timeout, func() (bool, string) {
		done, err := mq.consumed(group)
		if err != nil {
			return false, err.Error()
		}
		return done >= int64(n), fmt.Sprintf("group %s has consumed %s, want %d", group, plural.Count(done, "message"), n)
	})
}

// consumed returns how many messages a group has consumed; 0 for an unknown group.
func (mq *Broker) consumed(group string) (int64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	n, err := mq.Control().Consumed(ctx, group)
	if errors.Is(err, control.ErrNotFound) {
		return 0, nil
	}
	return n, err
}
