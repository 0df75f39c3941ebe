package bench

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// turner turns the clock of a server whose clock is virtual.
type turner struct {
	t      *testing.T
	target *peer.Target
}

// now is where the clock stands, ms.
func (c *turner) now() int64 {
	c.t.Helper()
	return c.advance(0)
}

// patience is how long a turn may take: days of millions of timers are split on the way, and a server
// says after 45 seconds that it is not finished.
const patience = 20 * time.Minute

// advance turns it on by a duration; what is due then is delivered when it returns where the clock
// stands, ms. GET /test/clock would count all that pends, one by one.
func (c *turner) advance(d time.Duration) int64 {
	c.t.Helper()
	turn := func(d time.Duration) (int, string) {
		return peer.HTTP(c.t, http.MethodPost, fmt.Sprint(c.target.HTTPAddr, "/test/clock/advance?ms=", d.Milliseconds()), "")
	}
	status, text := turn(d)
	// A server that is not finished answers 408, and its clock has moved.
	for deadline := time.Now().Add(patience); status == http.StatusRequestTimeout; status, text = turn(0) {
		require.False(c.t, time.Now().After(deadline), "what is due is not delivered in %v", patience)
	}
	require.Equal(c.t, status, http.StatusOK, text)
	var moved struct{ NowMs int64 }
	require.NoError(c.t, json.Unmarshal([]byte(text), &moved), text)
	return moved.NowMs
}

// until turns it on to an instant, ms, by ten minutes a request, and has retention look meanwhile.
func (c *turner) until(at int64) {
	c.t.Helper()
	const step = int64(10 * time.Minute / time.Millisecond)
	for now := c.now(); now < at; {
		now = c.advance(time.Duration(min(step, at-now)) * time.Millisecond)
		expire(c.t, c.target)
	}
}

// deleteExpired is the request code of mqadmin's deleteExpiredCommitLog.
const deleteExpired = 329

// expire has retention delete the log files whose time is up.
func expire(t *testing.T, target *peer.Target) {
	t.Helper()
	c := wire.Dial(t, target.BrokerAddr)
	defer c.Close()
	c.Call(t, deleteExpired, nil, nil).Must(t)
}

// awaitTakenIn waits until the server has taken every timer out of the queue.
func awaitTakenIn(t *testing.T, target *peer.Target) {
	t.Helper()
	for metric(t, target, "rocketmq_timer_enqueue_lag") > 0 {
		time.Sleep(20 * time.Millisecond)
	}
}

// pendingOf is the metric of a topic's pending timers.
func pendingOf(topic string) string { return fmt.Sprintf("rocketmq_timing_messages{topic=%q}", topic) }
