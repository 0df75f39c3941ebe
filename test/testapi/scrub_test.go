package testapi

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/test/suite"
)

func TestScrub_RunsWhenAsked(t *testing.T) {
	t.Parallel()
	type state struct{ Passes, Found int64 }
	s := start(t, "--test-api", "--memory")
	s.post(t, "/test/messages", m{"topic": "orders", "text": "x"})
	before := into[state](t, s.get(t, "/test/scrub"))
	assert.Equal(t, before.Passes, 0, "before it was asked: %+v", before)
	s.post(t, "/test/scrub", nil)
	suite.Eventually(t, startLimit, "a pass that finds no damage", func() bool {
		return into[state](t, s.get(t, "/test/scrub")) == state{Passes: 1}
	})
}
