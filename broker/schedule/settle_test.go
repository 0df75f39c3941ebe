package schedule_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/internal/rig"
	"github.com/wheelmq/wheelmq/message"
)

// settle calls Settle and fails the test on a timeout.
func (l *lab) settle() int64 {
	l.t.Helper()
	ctx, cancel := await.Context()
	defer cancel()
	return rig.Made(l.service.Settle(ctx))
}

// TestService_Settle turns the clock and finds everything delivered when Settle returns, without
// waiting for it: under both flush types, windows and orders.
func TestService_Settle(t *testing.T) {
	t.Parallel()
	for _, inOrder := range []bool{false, true} {
		for _, sync := range []bool{false, true} {
			for _, window := range []int{0, 3, 2000} {
				t.Run(fmt.Sprintf("inOrder %v, sync %v, window %d", inOrder, sync, window), func(t *testing.T) {
					t.Parallel()
					l := newLabIn(t, t.TempDir())
					l.inOrder, l.sync, l.window = inOrder, sync, window
					l.openUntilTheEnd()
					require.Equal(t, l.settle(), math.MaxInt64, "the next due time with nothing pending")
					const many = 700
					for range many {
						l.send("T", 2)
					}
					l.put("T", 1, "first")
					for i, want := range []struct{ next, count int64 }{{startMs + 1000, 0}, {startMs + 3000, 1}, {math.MaxInt64, many + 1}} {
						next := l.settle()
						if n := l.count("T"); next != want.next || n != want.count {
							t.Fatalf("step %d: %d messages and next at +%d ms, want %d and +%d", i, n, next-startMs, want.count, want.next-startMs)
						}
						if next < math.MaxInt64 {
							l.clock.Set(next)
						}
					}
				})
			}
		}
	}
}

// Settle returns the retry time of a refused level.
func TestService_Settle_RefusedLevel(t *testing.T) {
	t.Parallel()
	for _, inOrder := range []bool{false, true} {
		l := newLabIn(t, t.TempDir())
		l.inOrder = inOrder
		l.open()
		busy := "T"
		l.refuse.Store(&busy)
		l.send("T", 1)
		l.send("U", 2)
		l.clock.Set(startMs + 1000)
		next := l.settle()
		require.True(t, next == startMs+1100, "next at +%d ms, want the try 100 ms after the refusal", next-startMs)
		l.clock.Set(startMs + 3000)
		l.settle()
		require.Equal(t, l.count("U"), 1, "a refused level held up another")
		l.refuse.Store(nil)
		for next := l.settle(); l.count("T") == 0; next = l.settle() {
			require.AtMost(t, next, startMs+20_000, "next at +%d ms and nothing delivered", next-startMs)
			l.clock.Set(next)
		}
		l.close()
	}
}

func TestService_Settle_ContextAndClose(t *testing.T) {
	t.Parallel()
	d := heldLab(t, 5000)
	d.await("the appends", func() bool { return d.puts() == 1001 })
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	if _, err := d.service.Settle(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("%v while a copy is not stored for good, want the context's error", err)
	}
	d.letGo(-1)
	d.settle()
	require.Equal(t, d.delivered(), 1000, "delivered when settled")
	d.close()
	require.Error(t, rig.Err(d.service.Settle(context.Background())), "a closed service settled")
}

// TestService_InOrder sends more than a batch on three levels, so that all are due at one
// instant and arrived in the reverse order.
func TestService_InOrder(t *testing.T) {
	t.Parallel()
	for _, sync := range []bool{false, true} {
		l := newLabIn(t, t.TempDir())
		l.table, l.inOrder, l.sync = "1s 2s 3s", true, sync
		l.open()
		const each = 300
		var want []string
		for level := 3; level >= 1; level-- {
			l.clock.Set(startMs + 3000 - int64(level)*1000)
			l.settle()
			for i := range each {
				l.put("T", level, fmt.Sprintf("%d %03d", level, i))
			}
		}
		for level := 1; level <= 3; level++ {
			for i := range each {
				want = append(want, fmt.Sprintf("%d %03d", level, i))
			}
		}
		l.clock.Set(startMs + 3000)
		l.settle()
		got := l.read("T")
		require.Equal(t, len(got), len(want), "messages")
		for i, d := range got {
			require.Equal(t, d.body, want[i], "message %d", i)
		}
		l.close()
	}
}

// Pending lists messages in due order, scanned or not.
func TestService_Pending(t *testing.T) {
	t.Parallel()
	l := opened(t)
	list := func() string {
		var b strings.Builder
		for p := range l.service.Pending() {
			rec := rig.Made(l.service.Read(p))
			if _, own := message.PropertyGet(rec.Properties, message.PropertyDueMs); own || rec.QueueID != 2 {
				t.Errorf("%q is not as it will be in its topic: %q, queue %d", rec.Body, rec.Properties, rec.QueueID)
			}
			fmt.Fprintf(&b, "%s/%s level %d +%d; ", rec.Topic, rec.Body, p.Level, p.Due-startMs)
		}
		return b.String()
	}
	want := func(want string, next, messages int64) {
		t.Helper()
		assert.Equal(t, list(), want, "pending")
		if n, m := l.service.Due(); n != next || m != messages {
			t.Errorf("due %d, %d, want %d, %d", n, m, next, messages)
		}
	}
	want("", math.MaxInt64, 0)
	l.put("T", 3, "a")
	l.put("U", 2, "b")
	l.put("T", 2, "c")
	l.put("T", 1, "d")
	want("T/d level 1 +1000; U/b level 2 +3000; T/c level 2 +3000; T/a level 3 +86400000; ", startMs+1000, 4)
	l.clock.Set(startMs + 3000)
	l.settle()
	want("T/a level 3 +86400000; ", startMs+86_400_000, 1)
	l.close()
	l.table = "1s 3s 5s"
	l.open()
	l.put("T", 3, "e") // due before the one in front of it
	want("T/e level 3 +8000; T/a level 3 +86400000; ", startMs+8000, 2)
}

// brake is a Stall that the test holds.
type brake struct {
	on       atomic.Bool
	withheld atomic.Int64
}

func (b *brake) Stalled() string {
	if b.on.Load() {
		return "by a test"
	}
	return ""
}

func (b *brake) Withheld() { b.withheld.Add(1) }

// While the scheduler is stalled nothing is delivered, everybody can see it, and what became due
// meanwhile is delivered when the stall ends.
func TestService_Stall(t *testing.T) {
	t.Parallel()
	for name, inOrder := range map[string]bool{"levels in turn": false, "in order": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, b := newLabIn(t, t.TempDir()), &brake{}
			l.stall, l.inOrder = b, inOrder
			l.openUntilTheEnd()
			l.send("T", 1)
			l.send("T", 2)
			b.on.Store(true)
			l.service.Recheck()
			if next := l.settle(); next != startMs+1000 || b.withheld.Load() != 0 {
				t.Fatalf("next %d, withheld %d", next-startMs, b.withheld.Load())
			}
			l.clock.Set(startMs + 1000)
			l.await("withheld", func() bool { return b.withheld.Load() == 1 })
			if next := l.settle(); next != startMs+3000 || l.count("T") != 0 {
				t.Fatalf("next %d, delivered %d", next-startMs, l.count("T"))
			}
			if got := l.health.Report().Parts["schedule"]; got.State != health.Down || got.Reason != "due messages are withheld by a test: they are delivered when it is removed" {
				t.Errorf("health %+v", got)
			}
			l.clock.Set(startMs + 5000)
			l.settle()
			b.on.Store(false)
			l.service.Recheck()
			l.await("delivery", func() bool { return l.count("T") == 2 })
			got := l.health.Report().Parts["schedule"]
			assert.Equal(t, got.State, health.Up, "health %+v", got)
			if began, ended := l.says(logrus.ErrorLevel, "are withheld"), l.says(logrus.InfoLevel, "delivered again"); began != 1 || ended != 1 {
				t.Errorf("said %d times that it begins, %d times that it ends", began, ended)
			}
		})
	}
}
