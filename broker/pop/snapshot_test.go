package pop_test

import (
	"bytes"
	"testing"

	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// A snapshot merges the messages of one pop. A renewal that keeps its handle differs from them only in its deadline.
func TestExport_KeepsARenewedDeadlineApartFromItsNeighbors(t *testing.T) {
	t.Parallel()
	l := opened(t)
	l.send("T", 0, "a", "b", "c")
	middle := l.pop(window, 3, 5000)[1]
	merged := l.service.Export(l.offsets.Snapshot())

	change := pop.Change{Offset: middle.offset, PopTime: middle.popTime, Now: startMs, InvisibleMs: 60_000, KeepHandle: true}
	result, _, err := l.service.ChangeInvisible(window, &change, nil)
	require.NoError(t, err)
	require.True(t, result.OK)
	assert.False(t, bytes.Equal(l.service.Export(l.offsets.Snapshot()), merged), "the renewal is missing from what a slave receives")
}
