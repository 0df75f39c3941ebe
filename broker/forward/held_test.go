package forward

import (
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

// The old master may still forward an unanswered request, which would then arrive after the one that follows it.
func TestTurnTo_WaitsForTheLastResponseOfThePreviousMaster(t *testing.T) {
	wire := clock.NewVirtual(0)
	h := held{Forwarder: startOn(t, wire).forwarder, line: &line{target: "old"}}

	h.line.unanswered.Store(1)
	assert.True(t, h.turnTo("old"), "to the same master")
	assert.False(t, h.turnTo("new"), "to another master")
	assert.False(t, h.turnTo(""), "to this broker")

	h.line.unanswered.Store(0)
	assert.True(t, h.turnTo("new"), "after the response")

	h.line.unanswered.Store(1)
	wire.Set(holdTime.Milliseconds())
	assert.True(t, h.turnTo("third"), "after the master has stayed silent")
}
