package config

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestMissingProtections_StopTheStart(t *testing.T) {
	t.Parallel()
	for _, p := range missingProtections {
		c := Default()
		for _, value := range append(p.off, "true") {
			require.Value(c.SetFrom("test", p.key, value))(t)
			assert.Equal(t, c.Check() != nil, value == "true", "%s=%s", p.key, value)
		}
		c.AllowUnprotected = true
		assert.NoError(t, c.Check(), "%s allowed", p.key)
		assert.True(t, strings.HasPrefix(strings.Join(c.Warnings(), ""), "UNPROTECTED: "+p.key), "%s allowed: warnings %q", p.key, c.Warnings())
	}
}
