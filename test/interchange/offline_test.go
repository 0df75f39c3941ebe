package interchange

import (
	"encoding/json"
	"errors"
	"os/exec"
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// command runs WheelMQ's binary to its end.
func command(t *testing.T, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	bin := require.Value(peer.Binary())(t)
	out, err := exec.CommandContext(t.Context(), bin, args...).Output()
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit):
		return string(out), string(exit.Stderr), exit.ExitCode()
	case err != nil:
		t.Fatal(err)
	}
	return string(out), "", 0
}

// wantSound fails the test when wheelmq store check finds damage in a store that a server left.
func wantSound(t *testing.T, store string) {
	t.Helper()
	out, errs, code := command(t, "store", "check", store)
	assert.Equal(t, code, 0, "store check: exit code %d\n%s%s", code, out, errs)
}

// brokerConf is the configuration of these tests with the file sizes that wheelmq store inspect
// finds in a store: what an operator would put into the other server's broker.conf.
func brokerConf(t *testing.T, store string) map[string]string {
	t.Helper()
	out, errs, code := command(t, "store", "inspect", "-o", "json", store)
	var report struct{ BrokerConf map[string]int64 }
	err := json.Unmarshal([]byte(out), &report)
	require.True(t, err == nil && code == 0, "store inspect: exit code %d, %v\n%s%s", code, err, out, errs)
	conf := configuration()
	for key, made := range sizes {
		found := strconv.FormatInt(report.BrokerConf[key], 10)
		assert.Equal(t, found, made, "store inspect: %s=%s, the store was made with %s", key, found, made)
		conf[key] = found
	}
	return conf
}
