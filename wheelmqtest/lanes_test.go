package wheelmqtest_test

import (
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/wheelmqtest"
)

func TestAdvance_ClosesAnIdleLane(t *testing.T) {
	t.Parallel()
	mq := wheelmqtest.Start(t, wheelmqtest.VirtualClock(), wheelmqtest.TypedTopic("orders", 1, "NORMAL"))
	state := func() string { return mq.Control().Broker().GroupConfig("billing_gray").Attributes["lane.state"] }
	mq.SetGroup(mq.OpenLane("billing", "gray"), "lane.idle=10m")
	mq.Advance(9 * time.Minute)
	require.Equal(t, state(), "open", "the lane has closed early")
	mq.Advance(time.Minute)
	require.Equal(t, state(), "closed", "the lane is still open")
	mq.OpenLane("billing", "gray")
	mq.CloseLane("billing", "gray")
}
