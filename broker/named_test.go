package broker_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestNamed_WithoutADelay_IsDeliveredInOrder(t *testing.T) {
	l := labWithT(t)
	const key = "WMQ_TIMER_KEY"
	const rounds = 20
	for range rounds {
		l.sendTimer("T", "timeout", key, "A", "TIMER_DELAY_SEC", "5")
		l.sendTimer("T", "paid", key, "A", "WMQ_TTL", "1h")
		l.sendTimer("T", "packed", key, "A", "TIMER_DELAY_MS", "0")
		l.sendTimer("T", "shipped")
	}
	l.kill()
	l.advance(time.Minute)
	l.same(l.delivered("T")+" ", strings.Repeat("paid+0 packed+0 shipped+0 ", rounds))
	l.same(l.pending(), "")
}

func TestNamed_WithoutADelay_CancelsOnlyIfItIsStored(t *testing.T) {
	l := labWithT(t)
	const key = "WMQ_TIMER_KEY"
	first := l.wantNew(l.offer("T", "paid", key, "A", dedupKey, "k"))
	l.sendTimer("T", "timeout", key, "A", "TIMER_DELAY_SEC", "5")
	l.wantDuplicate(l.offer("T", "paid", key, "A", dedupKey, "k"), first)
	l.wantRefused(l.offer("T", "refused", key, "A", "zero", "\x00"), remoting.MessageIllegal, "illegal")
	p := l.produce("P")
	half := p.prepare("T", "committed", key, "A")
	l.advance(time.Second)
	l.same(l.pending(), "T/timeout level 0 +5000")
	p.commit(half)
	l.kill()
	l.advance(time.Minute)
	l.same(l.delivered("T"), "paid+0 committed+1000")
}

// While the timers are behind, a send with a key is stored and its answer is held, but not for ever.
func TestNamedSends_AreAnsweredLate_WhileTheTimersAreBehind(t *testing.T) {
	l := parallelLab(t)
	l.assemble(startMs) // without its start nothing is enqueued
	rig.Cleanup(t, func() { l.close() })
	l.setQueues("T", 2, 2)
	named := func(key string) []string {
		return []string{message.PropertyTimerKey, key, message.PropertyTimerDelaySec, "5"}
	}
	const backlog = 2048
	for n := range backlog {
		l.wantNew(l.offer("T", "m", named(strconv.Itoa(n))...))
	}
	p := l.connect("P", 1)
	var ex remoting.Exchange
	await.Until(t, "a held answer to a stored send", func() bool {
		before := l.stored(message.TopicTimer)
		ex.Begin(p)
		frame := remoting.AppendRequest(nil, remoting.SendMessageV2, 1, 0, sendHeader("T", 0, headers.Properties(named("late")...)), []byte("m"))
		require.NoError(t, remoting.Decode(frame, &ex.Req))
		l.broker.Router().Serve(&ex)
		require.True(t, ex.Deferred(), "the sender is not slowed")
		stored := l.stored(message.TopicTimer) > before
		await.Until(t, "the answer", func() bool { return len(p.answer) > 0 })
		reply := <-p.answer
		require.True(t, !stored || (reply.Code == remoting.Success && fieldIn(reply, "recallHandle") != ""), "no recall handle: %+v", reply)
		return stored
	})
	l.start()
}
