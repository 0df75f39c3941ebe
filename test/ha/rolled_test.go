package ha

import (
	"fmt"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// TestRolledTimers kills a RocketMQ master that rolls its timers every six seconds instead of every two days.
func TestRolledTimers(t *testing.T) {
	requireJava(t)
	t.Parallel()
	g, java, ours := startMaster(t, []string{peer.Real, peer.Ours}, group.Conf{"timerRollWindowSlot": "6"})
	l := newLedger(t, g, java)
	ours.Start()
	l.send(java, 1)
	g.AwaitEqualLogs(java)
	want := []string{l.bodies[0]}
	conn := wire.Dial(t, java.Addr)
	for i := range 300 {
		m := message(fmt.Sprintf("timer %03d", i))
		m.Properties = fmt.Sprintf("UNIQ_KEY\x01%032X\x02TIMER_DELAY_MS\x01%d\x02", i, 2000+100*i)
		conn.MustSend(t, m)
		want = append(want, string(m.Body))
	}
	g.AwaitEqualLogs(java)
	var got []string
	awaitMessages := func(n int) {
		g.Await(fmt.Sprint(n, " different messages"), func() (err error) {
			got, err = l.read(ours)
			if slices.Sort(got); len(slices.Compact(slices.Clone(got))) < n {
				return fmt.Errorf("%d came before %w", len(got), err)
			}
			return nil
		})
	}
	awaitMessages(len(want) / 2)
	java.Kill()
	queue := map[string]string{"topic": "rmq_sys_wheel_timer", "queueId": "0"}
	n := ours.AwaitAnswer(wire.GetMaxOffset, queue, nil).Int64(t, "offset")
	require.True(t, n > int64(len(want)), "the timer queue has %d records: RocketMQ has not rolled", n)
	t.Logf("RocketMQ delivered %d messages", len(got))
	g.WheelMQ("promote", "--force", ours.Addr)
	awaitMessages(len(want))
	assert.True(t, slices.Equal(got, want), "got %d messages, want %d: %q", len(got), len(want), got[1:])
}
