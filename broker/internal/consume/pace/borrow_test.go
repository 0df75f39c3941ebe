package pace

import (
	"math"
	"testing"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
)

func TestLend_GivesOnlyWhatIsSpareAndIgnoresImpossibleWants(t *testing.T) {
	n := newNetwork(t, 2, 1000)
	n.second()
	c, lender := rig.Check(t), n.nodes[0]
	lend := func(wants ...want) []int64 {
		return rig.Made(lender.lend(t.Context(), &borrowRequest{From: "1", Wants: wants}, nil)).Lent
	}
	c.Is(lend(want{limit, 0, 1}, want{limit, math.MaxInt64, 1}, want{limit, 5, -1}, want{limit, 5, 1}), "[0 0 0 1]")
	c.Is(lender.bucket.perSecond, 1000)
	lender.bucket.Take(39)
	lender.bucket.Take(32) // waits for more than is left
	c.Is(lend(want{limit, 1000, 1}, want{Key{Name: "only lent"}, 1000, 1}), "[0 1]")
	n.clock.Set(n.clock.NowMillis() + forgetMs + 1)
	c.Is(lend(want{limit, 1000, 1}), "[1]") // the caller has given up
	lender.look(t.Context())
	c.Is(len(lender.buckets), 1)
	for _, perSecond := range []int64{5, 7, 3} { // a bucket that only lends follows its borrower
		lend(want{Key{}, perSecond, 1})
		n.clock.Set(n.clock.NowMillis() + forgetMs)
		lender.look(t.Context())
		c.Is(lender.buckets[Key{}].perSecond, perSecond)
	}
}

func TestARateBelowOneIsShared(t *testing.T) {
	for _, both := range []bool{false, true} {
		n := newNetwork(t, 2, 0.5)
		n.nodes[0].hungry, n.nodes[1].hungry = true, both
		var taken int64
		for range 9 {
			taken += n.second()
		}
		rig.Check(t).Is(taken, 4)
	}
}

func TestARateBelowOneKeepsItsTokenForALateCaller(t *testing.T) {
	n := newNetwork(t, 2, 0.1)
	n.second()
	_, readyAt := n.nodes[0].bucket.Take(1)
	n.clock.Set(readyAt + 5000)
	taken, _ := n.nodes[0].bucket.Take(32)
	rig.Check(t).Is(taken, 1)
}

func TestOutages_AreEachLoggedOnce(t *testing.T) {
	c, a := rig.Check(t), newNetwork(t, 2, 1000).nodes[0]
	a.opts.Log = c.Log
	for outage := 1; outage <= 2; outage++ {
		a.Remove(limit) // without a rate the groups become unknown
		a.look(t.Context())
		a.Set(limit, 1000)
		for _, a.blind = range []bool{true, true, false, true} {
			a.look(t.Context())
		}
		for _, err := range []error{rig.ErrFailed, rig.ErrFailed, peers.ErrUnsupported, peers.ErrUnsupported, nil, nil} {
			a.called("1", a.groups["1"], true, err)
		}
		for _, line := range []string{"no name server", "cannot borrow", "runs RocketMQ", "shares its rates again"} {
			c.Is(c.Logged(line), outage)
		}
	}
}

func TestBorrow_SkipsAnEmptyGroupAndKeepsOneThatIsHeard(t *testing.T) {
	n := newNetwork(t, 3, 1000)
	c, a := rig.Check(t), n.nodes[0]
	a.look(t.Context())
	n.clock.Set(n.clock.NowMillis() + forgetMs + 1)
	a.called("1", a.groups["1"], false, nil)
	rig.Made(a.lend(t.Context(), &borrowRequest{From: "2"}, nil))
	a.learn(new(peers.Route))
	c.Is(a.parts(), 3)
	a.groups["2"].calling = true
	c.Must(a.opts.Tasks.Close()) // so a second call would clear the mark
	a.bucket.Reserve(1000, 0)
	a.borrow(t.Context())
	c.Is(a.calling(), true)
	c.Is(a.groups["1"].askAt > n.clock.NowMillis()+tickMs, true)
}
