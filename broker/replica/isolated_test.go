package replica

import (
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/ha"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestSilenceLimits_MissesSlave(t *testing.T) {
	limits := silenceLimits{timeout: 3 * time.Second, heartbeat: 5 * time.Second}
	heard := ha.Replica{InSync: true, Native: true, SilentMs: 3000}
	for slave, want := range map[ha.Replica]bool{
		heard: false,
		{InSync: true, Native: true, SilentMs: 3001}: true,
		{Native: true, SilentMs: 60_000}:             false,
		{InSync: true, SilentMs: 8000}:               false,
		{InSync: true, SilentMs: 8001}:               true,
	} {
		assert.Equal(t, limits.missesSlave([]ha.Replica{heard, slave}), want, slave)
	}
}
