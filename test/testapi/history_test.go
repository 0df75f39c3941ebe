package testapi

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
)

func TestHistory_HasTheStepOfItsRange(t *testing.T) {
	t.Parallel()
	type history struct{ StepMs int64 }
	s := start(t, "--test-api", "--memory")
	s.post(t, "/test/messages", m{"topic": "orders", "text": "x"})
	for query, want := range map[string]int64{"": 60_000, "?range=day&topic=orders": 600_000, "?range=week": 3_600_000} {
		assert.Equal(t, into[history](t, s.get(t, "/test/history"+query)).StepMs, want, "%q has steps of this many ms", query)
	}
}
