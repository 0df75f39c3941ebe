package store_test

import (
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// leader is a store whose replicas have what the test says.
type leader struct {
	*store.Store
	t     *testing.T
	clock *clock.Virtual
	acked atomic.Int64
}

func (l *leader) Grown() bool             { return false }
func (l *leader) Admit() error            { return nil }
func (l *leader) Confirm(end int64) int64 { return min(end, l.acked.Load()) }
func (l *leader) Slowest() int64          { return l.acked.Load() }

func newLeader(t *testing.T) *leader {
	l := &leader{t: t, clock: clock.NewVirtual(1000)}
	opts := options("")
	opts.Memory, opts.WireClock = region.NewMemory(), l.clock
	l.Store = keepOpen(t, opts)
	return l
}

func (l *leader) acknowledge(offset int64) {
	l.acked.Store(offset)
	l.Reconfirm()
}

func (l *leader) put(n int, internal bool) store.Results {
	rec, done := record(n), make(store.Results, 2)
	rec.Internal = internal
	if res, pending := l.Put(rec, done); !pending {
		done <- res
	}
	return done
}

func (l *leader) want(done store.Results, status store.Status) {
	l.t.Helper()
	res := <-done
	assert.True(l.t, res.Status == status, "got %+v, want status %d", res, status)
}

func TestReplicate_ClientsTimeOutAndOwnRecordsWait(t *testing.T) {
	t.Parallel()
	l := newLeader(t)
	l.Replicate(l, 3000)
	own := l.put(0, true)
	first := l.LogEnd()
	client := l.put(1, false)
	await.Until(t, "the client is answered", func() bool {
		l.clock.Set(l.clock.NowMillis() + 1000)
		return len(client) > 0
	})
	l.want(client, store.FlushSlaveTimeout)
	_, err := l.Record(0, 0)
	assert.True(t, err != nil && len(own) == 0, "an unconfirmed record is readable or answered")
	assert.Equal(t, l.AwaitedRecord(), first)
	l.acked.Store(first) // the commit loop has not heard of it
	assert.True(t, l.AwaitedRecord() != first, "a record that the replicas hold")
	l.acknowledge(l.LogEnd() - 1)
	l.want(own, store.PutOK)
	verify(t, l.Store, 1)
	assert.Equal(t, l.Published(), first, "published")
	l.acknowledge(math.MaxInt64)
	l.want(l.put(2, false), store.PutOK)
	verify(t, l.Store, 3)
	assert.Equal(t, len(client), 0, "the client was answered twice")
}

func TestAwaitedRecord_BehindAFence(t *testing.T) {
	t.Parallel()
	l := newLeader(t)
	l.Replicate(l, 3000)
	l.put(0, true)
	l.SetFence(func() error { return errors.New("no lease") })
	l.acknowledge(l.LogEnd())
	assert.Equal(t, l.AwaitedRecord(), l.LogEnd())
	l.Abandon()
}

func TestReplicate_FenceIsAskedAgainBeforeTheAnswer(t *testing.T) {
	t.Parallel()
	l := newLeader(t)
	l.Replicate(l, 3000)
	own, client := l.put(0, true), l.put(1, false)
	l.SetFence(func() error { return errors.New("no lease") })
	l.acknowledge(math.MaxInt64)
	l.want(client, store.ServiceNotAvailable)
	res := <-l.put(2, true)
	assert.True(t, !res.OK() && res.Reason == "no lease" && l.Published() <= 0, "behind the fence: %+v, published %d", res, l.Published())
	l.Seal(errors.New("stepping down"))
	l.SetFence(nil)
	l.want(own, store.PutOK)
	l.want(l.put(2, false), store.ServiceNotAvailable)
}

func TestReplicate_NoPutWaitsForEver(t *testing.T) {
	t.Parallel()
	for _, end := range []func(*store.Store){(*store.Store).Abandon, func(s *store.Store) { mustClose(t, s) }} {
		l := newLeader(t)
		l.Replicate(l, 3000)
		own := l.put(0, true)
		end(l.Store)
		l.want(own, store.ServiceNotAvailable)
		l.want(l.put(1, true), store.ServiceNotAvailable)
	}
}

func TestReplicate_BeginsWhilePutsRun(t *testing.T) {
	t.Parallel()
	const n = 2000
	l := newLeader(t)
	l.acknowledge(math.MaxInt64)
	await.Together(2, func(queue int) {
		for i := queue; i < n; i += 2 {
			if l.want(l.put(i, false), store.PutOK); i == n/2 {
				l.Replicate(l, 3000)
			}
		}
	})
	verify(t, l.Store, n)
}

func TestAwaitPublished_EndsWithItsCause(t *testing.T) {
	t.Parallel()
	for want, end := range map[string]func(*leader){
		"<nil>":      func(l *leader) { l.acknowledge(l.LogEnd()) },
		"time limit": func(l *leader) { l.clock.Set(l.clock.NowMillis() + 10) },
		"closed":     func(l *leader) { mustClose(l.t, l.Store) },
		"the master": (*leader).Abandon,
	} {
		synctest.Test(t, func(t *testing.T) {
			l, result := newLeader(t), make(chan error, 1)
			l.Replicate(l, 3000)
			l.put(0, true)
			go func() { result <- l.AwaitPublishedWithin(t.Context(), l.LogEnd(), 10) }()
			synctest.Wait()
			assert.Equal(t, len(result), 0, "the wait has ended early")
			end(l)
			assert.Contains(t, fmt.Sprint(<-result), want)
		})
	}
}
