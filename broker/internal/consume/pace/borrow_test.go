package pace

import (
	"math"
	"testing"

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
	for _, perSecond := range []int64{5, 7} { // a bucket that only lends follows its borrower
		lend(want{Key{}, perSecond, 1})
		n.clock.Set(n.clock.NowMillis() + forgetMs)
		lender.look(t.Context())
		c.Is(lender.buckets[Key{}].perSecond, perSecond)
	}
}
