package rotation

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestYield_SlowsDownUntilADelivery(t *testing.T) {
	var s State
	for range 2 * freeLaps {
		assert.Equal(t, s.Yield("paused", 2), 0)
		s.Asked("paused")
	}
	assert.Equal(t, s.Yield("paused", 2), slowLap/2)
	s.Delivered()
	assert.Equal(t, s.Yield("paused", 2), 0)
}

func TestIgnores_ATopicUntilTheClientAsksForIt(t *testing.T) {
	var s State
	for range 2 * patientLaps {
		assert.False(t, s.Ignores("unsubscribed", 2))
		s.Yield("unsubscribed", 2)
		s.Delivered()
	}
	assert.True(t, s.Ignores("unsubscribed", 2))
	assert.False(t, s.Ignores("other", 2))
	s.Asked("unsubscribed")
	assert.False(t, s.Ignores("unsubscribed", 2))
}
