package broker_test

import (
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/await"
)

// The wire clock stands still, so nothing but the stop can release an answer.
func TestStopHolding_AnswersTheSlowedSends(t *testing.T) {
	l := parallelLab(t)
	l.wireClock = clock.NewVirtual(startMs)
	l.openUntilTheEnd()
	l.editTopic("T", "+max.send.tps=10")

	const sends = 10
	var sending sync.WaitGroup
	for range sends {
		sending.Go(func() { l.send("T", 0, "held", 0) })
	}
	await.Until(t, "the messages", func() bool { return l.stored("T") == sends })
	l.broker.StopHolding()
	sending.Wait()
	l.send("T", 0, "during the stop", 0)
}
