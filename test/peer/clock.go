package peer

import (
	"fmt"
	"net/http"
	"strings"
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
	url := fmt.Sprint(t.HTTPAddr, "/test/clock/advance?duration=", d.Milliseconds())
	status, text := HTTP(tb, http.MethodPost, url+"&wait=false", "")
	if status == http.StatusBadRequest && strings.Contains(text, "unknown parameter") { // an earlier release, which never waits
		status, text = HTTP(tb, http.MethodPost, url, "")
	}
	require.Equal(tb, status, http.StatusOK, "peer: advance the clock: %s", text)
}
