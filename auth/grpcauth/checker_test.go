package grpcauth

import (
	"context"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// The rules and signatures are tested through the port, in internal/app/node.
func TestAStreamOutlivesTheWindow(t *testing.T) {
	const date = "19700101T000000Z"
	c := Checker{Window: time.Minute, WireClock: clock.NewVirtual(1)}
	command := new(v2.TelemetryCommand)
	require.NoError(t, c.checkDate(t.Context(), command, date))
	c.WireClock = clock.NewVirtual((48 * time.Hour).Milliseconds())
	later, cancel := context.WithCancel(t.Context())
	defer cancel()
	assert.NoError(t, c.checkDate(t.Context(), command, date), "the old date in the stream that it opened")
	assert.Error(t, c.checkDate(later, command, date), "the old date in a new stream")
}

func TestDatesOfTheRustClient(t *testing.T) {
	c := Checker{Window: time.Minute, WireClock: clock.NewVirtual(1)}
	for date, want := range map[string]bool{
		"1970-01-01T00:00:00Z": true, "1970-01-01T08:00:30.123456789+08:00": true,
		"1970-01-01T00:02:00Z": false, "1970-01-01T08:00:00Z": false, "yesterday": false,
	} {
		assert.Equal(t, c.isCurrent(date), want, "%s is current", date)
	}
}
