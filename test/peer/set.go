package peer

import "github.com/wheelmq/wheelmq/internal/testing/require"

// Set changes a key of broker.conf for the next start.
func (t *Target) Set(key, value string) {
	t.tb.Helper()
	switch s := t.server.(type) {
	case *wheelmq:
		s.conf[key] = value
	case realServer:
		s.opts.Broker[key] = value
		require.NoError(t.tb, s.prepare())
	}
}
