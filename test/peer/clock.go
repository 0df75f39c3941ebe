package peer

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// StartTimed is StartTarget for a test whose steps must end before a due time. WheelMQ gets a virtual clock.
func StartTimed(tb testing.TB, conf map[string]string) *Target {
	tb.Helper()
	if TargetKind() == Ours {
		return StartVirtual(tb, HomeDir(tb), conf)
	}
	return StartTarget(tb, conf)
}

// Lead is a delay that outlasts some steps of a test.
func (t *Target) Lead() time.Duration {
	if t.virtual {
		return time.Hour
	}
	return await.Scaled(30 * time.Second).Round(time.Second)
}

// Advance lets time pass on the server's clock. On the real clock it sleeps.
func (t *Target) Advance(tb testing.TB, d time.Duration) {
	tb.Helper()
	if !t.virtual {
		time.Sleep(d)
		return
	}
	status, text := HTTP(tb, http.MethodPost, fmt.Sprint(t.HTTPAddr, "/test/clock/advance?wait=false&duration=", d.Milliseconds()), "")
	require.Equal(tb, status, http.StatusOK, "peer: advance the clock: %s", text)
}
