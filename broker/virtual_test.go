package broker_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/virtualtime"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

func (l *lab) stored(topic string) (n int64) { return l.broker.Stored(topic) }

// Advance delivers each message on the way at its due time, and no later one.
func TestVirtualTime_Advance(t *testing.T) {
	t.Parallel()
	l := opened(t)
	l.send("T", 0, "2h", 18)
	l.send("T", 0, "1s", 1)
	l.send("T", 0, "1m", 5)
	ctx, cancel := await.Context()
	defer cancel()
	e := l.broker.VirtualTime()
	m, err := e.Advance(ctx, time.Hour+time.Microsecond)
	require.Equal(t, m, (virtualtime.Moved{From: startMs, Now: startMs + 3_600_000, Steps: 2, Delivered: 2}))
	require.NoError(t, err)
	var got []string
	require.NoError(t, l.broker.EachMessage("T", func(v *message.View) error {
		got = append(got, string(v.Body)+" "+time.Duration(v.StoreTimestamp-startMs).String())
		return nil
	}))
	assert.Equal(t, strings.Join(got, ", "), "1s 1µs, 1m 60µs", "delivered")
	if m, err := e.Advance(ctx, 0); err != nil || m.Now != m.From || m.Steps != 0 {
		t.Errorf("advance by nothing: %+v, %v", m, err)
	}
	assert.ErrorIs(t, rig.Err(e.Advance(ctx, -1)), virtualtime.ErrNegative, "advance backwards")
	if m, err := e.AdvanceToNext(ctx); err != nil || m.Now != startMs+7_200_000 || m.Delivered != 1 {
		t.Errorf("to the next: %+v, %v", m, err)
	}
	assert.ErrorIs(t, rig.Err(e.AdvanceToNext(ctx)), virtualtime.ErrNothingPending, "with nothing pending")
	if m, err := e.Advance(ctx, 1<<62); err != nil || m.Now <= m.From {
		t.Errorf("advance by 146 years: %+v, %v", m, err)
	}
}

// TestVirtualTime_Until stops at the limit, at the condition, and at its error.
func TestVirtualTime_Until(t *testing.T) {
	t.Parallel()
	l := opened(t)
	for level := range 18 {
		l.send("T", 0, "x", level+1)
	}
	ctx, cancel := await.Context()
	defer cancel()
	e := l.broker.VirtualTime()
	has := func(n int64) virtualtime.Condition { return func() (bool, error) { return l.stored("T") >= n, nil } }
	if m, err := e.AdvanceUntil(ctx, has(3), time.Hour); err != nil || m.Now != startMs+10_000 || m.Steps != 3 {
		t.Errorf("until there are three: %+v, %v", m, err)
	}
	if m, err := e.AdvanceUntil(ctx, has(18), time.Hour); !errors.Is(err, virtualtime.ErrLimit) || errors.Is(err, virtualtime.ErrNothingPending) || m.Now != startMs+3_600_000 {
		t.Errorf("at the limit: %+v, %v", m, err)
	}
	broken := errors.New("broken")
	_, err := e.AdvanceUntil(ctx, func() (bool, error) { return false, broken }, time.Hour)
	assert.ErrorIs(t, err, broken, "with a broken condition")
	assert.ErrorIs(t, rig.Err(e.AdvanceUntil(ctx, has(0), -1)), virtualtime.ErrNegative, "with a negative limit")
	// A client may satisfy the condition while nothing is pending.
	go func() {
		await.Until(t, "the last delivery", func() bool { return l.stored("T") == 18 })
		l.send("T", 0, "y", 2)
	}()
	assert.Equal(t, rig.Made(e.AdvanceUntil(ctx, has(19), 3*time.Hour)).Now, startMs+7_205_000, "until somebody has sent another")
}

// A busy consumer causes an error that names it.
func TestVirtualTime_Busy(t *testing.T) {
	t.Parallel()
	l := opened(t)
	m := l.passively("G", "T")
	defer m.leave()
	l.send("T", 0, "x", 0)
	l.send("T", 0, "later", 1)
	m.consume("T", 0, 0)
	await.Until(t, "the delivery", func() bool { return m.took("T", 0) == 1 })
	e := l.broker.VirtualTime()
	isBusy := func(advance func(ctx context.Context) error) {
		t.Helper()
		err := l.endsWith("group G, topic T, queue 0: done up to 0 of 1, client "+m.clientID, advance)
		assert.ErrorIs(t, err, virtualtime.ErrBusy, "with a message in a handler")
		assert.Equal(t, e.Now(), startMs, "the clock overtook a consumer")
	}
	isBusy(func(ctx context.Context) error {
		_, err := e.AdvanceUntil(ctx, func() (bool, error) { return false, nil }, time.Hour)
		return err
	})
	isBusy(func(ctx context.Context) error {
		_, err := e.AdvanceToNext(ctx)
		return err
	})
	// Advance does not wait.
	full, cancelFull := await.Context()
	defer cancelFull()
	assert.Equal(t, rig.Made(e.Advance(full, time.Second)).Delivered, 1, "advance")
}

// endsWith retries with growing timeouts until the error names the cause.
func (l *lab) endsWith(why string, attempt func(ctx context.Context) error) (err error) {
	l.t.Helper()
	for give := 50 * time.Millisecond; give < await.Patience; give *= 2 {
		ctx, cancel := context.WithTimeout(context.Background(), give)
		err = attempt(ctx)
		cancel()
		if err == nil || strings.Contains(err.Error(), why) {
			return err
		}
	}
	l.t.Fatalf("does not end with %q: %v", why, err)
	return nil
}

// Auto-skip advances only while it is on and consumers are idle.
func TestVirtualTime_AutoSkip(t *testing.T) {
	t.Parallel()
	l := opened(t)
	e := l.broker.VirtualTime()
	l.send("T", 0, "before", 18)
	e.SetAutoSkip(true)
	await.Until(t, "the delivery of what was pending", func() bool { return l.stored("T") == 1 })
	l.send("T", 0, "while it is on", 18)
	await.Until(t, "the delivery of what came", func() bool { return l.stored("T") == 2 })
	m := l.passively("G", "T")
	defer m.leave()
	m.consume("T", 0, 0)
	await.Until(t, "the consumption", func() bool { return m.took("T", 0) == 2 })
	l.send("T", 1, "to be overtaken", 1)
	// A waiting auto-skip must not block other callers.
	ctx, cancel := await.Context()
	defer cancel()
	require.Equal(t, rig.Made(e.Advance(ctx, time.Millisecond)).Now, startMs+2*7_200_000+1, "advance")
	require.Equal(t, l.stored("T"), 2, "the clock overtook a consumer")
	m.finish("T", 0, 2)
	await.Until(t, "the next delivery", func() bool { return l.stored("T") == 3 })
	m.consume("T", 1, 0)
	await.Until(t, "its consumption", func() bool { return m.took("T", 1) == 1 })
	m.finish("T", 1, 1)
	e.SetAutoSkip(false)
	l.send("T", 0, "when it is off", 1)
	l.settle()
	assert.Equal(t, l.stored("T"), 3, "the clock goes on although it was told not to")
}

func (l *lab) settle() {
	l.t.Helper()
	ctx, cancel := await.Context()
	defer cancel()
	require.NoError(l.t, rig.Err(l.broker.Settle(ctx)))
}

// Concurrent advances add up.
func TestVirtualTime_TakesTurns(t *testing.T) {
	t.Parallel()
	l := opened(t)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			ctx, cancel := await.Context()
			defer cancel()
			assert.NoError(t, rig.Err(l.broker.VirtualTime().Advance(ctx, time.Second)))
		})
	}
	wg.Wait()
	now := l.broker.VirtualTime().Now()
	assert.Equal(t, now, startMs+8000, "eight seconds took the clock %d ms", now-startMs)
}

// Close ends waiting calls.
func TestVirtualTime_Close(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.open(startMs)
	e := l.broker.VirtualTime()
	ended := make(chan error)
	waits := make(chan struct{})
	var once sync.Once
	go func() {
		_, err := e.AdvanceUntil(context.Background(), func() (bool, error) {
			once.Do(func() { close(waits) })
			return false, nil
		}, time.Hour)
		ended <- err
	}()
	<-waits
	l.close()
	assert.ErrorIs(t, <-ended, virtualtime.ErrClosed, "what waited ended with")
	assert.ErrorIs(t, rig.Err(e.Advance(context.Background(), time.Second)), virtualtime.ErrClosed, "after Close")
}

// The clock does not skip a message whose group commit is running.
func TestVirtualTime_SyncFlush(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.config = config.Default()
	l.config.FlushDiskType = "SYNC_FLUSH"
	l.openUntilTheEnd()
	l.send("T", 0, "x", 0)
	var at int64
	require.NoError(t, l.broker.EachMessage("T", func(v *message.View) error { at = v.CommitLogOffset; return nil }))
	ctx, cancel := await.Context()
	defer cancel()
	for range 20 {
		// It is answered before it is durable, as by RocketMQ.
		l.sendBack("G", at)
		require.Equal(t, rig.Made(l.broker.VirtualTime().AdvanceToNext(ctx)).Delivered, 1)
	}
}
