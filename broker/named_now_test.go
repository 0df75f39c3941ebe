package broker_test

import (
	"strings"
	"testing"
	"time"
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
	l.wantIllegal(l.offer("T", "refused", key, "A", "zero", "\x00"), "illegal")
	p := l.produce("P")
	half := p.prepare("T", "committed", key, "A")
	l.advance(time.Second)
	l.same(l.pending(), "T/timeout level 0 +5000")
	p.commit(half)
	l.kill()
	l.advance(time.Minute)
	l.same(l.delivered("T"), "paid+0 committed+1000")
}
