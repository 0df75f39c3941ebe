package broker_test

import (
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// After each event the clients go on from their offsets without repeating their sets, and lite topics expire.
func TestLite_GoesOnAfterEveryEvent(t *testing.T) {
	t.Parallel()
	var trials sync.WaitGroup
	all := maps.Clone(events)
	all["retention on a slave"] = func(r *trial) {
		r.fillLog()
		r.pair.ship()   // a sync would wait for the offsets that the master is about to write
		r.expire(r.lab) // the master writes its offsets again, which a slave cannot
		r.pair.sync()
		r.expire(r.pair.slave)
		r.lab = r.pair.failover()
	}
	for name, event := range all {
		trials.Go(func() {
			t.Run(name, func(t *testing.T) {
				r := newTrial(t, sample{}, restores(name))
				r.makeParent(",+lite.topic.expiration=60")
				r.bind("G", exclusive)
				r.bind("W", wildcard)
				r.liteClient("G", "evicted").add("a")
				c, w := r.liteClient("G", "c").add("a"), r.liteClient("W", "w")
				r.sendLite("a.0", "a.1", "a.2")
				out := c.wantPop("a.0 a.1 a.2")
				c.ack(out[0])
				w.ack(w.hold().wantAnswer("a.0 a.1 a.2")...)
				require.NoError(r.pair.t, r.broker.Save())
				r.undergo(event)

				c, w = r.liteClient("G", "c"), r.liteClient("W", "w")
				c.ack(out[2]) // it must not skip a.1
				r.advance(time.Minute)
				r.sendLite("a.3")
				r.liteClient("G", "evicted").complete("a").wantPop("")
				want := "a.1 a.2 a.3"
				if name == "nothing" {
					want = "a.1' a.3"
				} else if r.expired {
					want = "a.3"
				}
				c.ack(c.wantPop(want)...)
				w.ack(w.hold().wantAnswer("a.3")...)
				r.wantLagInT("G", 0)
				r.advance(time.Hour)
				r.same(r.expiredUnread(), "1 0")
			})
		})
	}
	trials.Wait()
}

func TestLite_ASlaveShowsLagAndLetsNothingExpire(t *testing.T) {
	r := parallelTrial(t, false)
	r.makeParent(",+lite.topic.expiration=1")
	r.bind("G")
	c := r.liteClient("G", "c").add("a")
	r.sendLite("a.0", "a.1")
	c.ack(c.popLite(1)...)
	require.NoError(r.pair.t, r.broker.Save())
	r.pair.sync()
	slave := r.pair.slave
	await.Until(t, "the lag on the slave", func() bool { return slave.broker.Lag("G", "T") == 1 })
	slave.clock.Set(startMs + time.Hour.Milliseconds())
	slave.settle()
	r.same(slave.expiredUnread(), "0 0")
}

func TestLite_SetsAreSavedUnasked(t *testing.T) {
	l := parallelLiteLab(t)
	l.liteClient("G", "c").add("a")
	await.Until(t, "the saved sets", func() bool {
		_, err := l.disk.ReadFile("config/wheelmqLiteSubscriptions.json")
		return err == nil
	})
	l.kill()
	l.sendLite("a.0")
	c := l.liteClient("G", "c")
	header := c.popHeader(32)
	header.RepeatsSet = true
	require.Equal(l.t, c.do(remoting.PopLiteMessage, header, nil).Code, remoting.SubscriptionNotExist)
	c.wantPop("a.0")
}
