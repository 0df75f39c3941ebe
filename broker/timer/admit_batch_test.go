package timer

import (
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

// A reservation that outlived its rejected batch would lower timerMaxNames until the next restart.
func TestAdmitBatch_ReturnsTheKeysOfARejectedBatch(t *testing.T) {
	a := admission(t, func(o *AdmissionOptions) {
		o.MaxNames = 3
		o.NameFits = func(_, _ string, limit int64) bool { return limit > 0 } // no key is in use
	})
	admit := func(keys ...string) (release func(), rejected int, err error) {
		return a.AdmitBatch(slices.All(lists.Map(keys, func(key string) *message.Record {
			return &message.Record{Topic: "T", Properties: properties(message.PropertyTimerDelayMs, 5000, message.PropertyTimerKey, key)}
		})))
	}

	_, rejected, err := admit("a", "b", "c", "d")
	require.ErrorContains(t, err, "timerMaxNames")
	assert.Equal(t, rejected, 3, "position of the cause")

	release, _, err := admit("a", "b", "c")
	require.NoError(t, err, "a batch that fits")
	_, _, err = admit("d")
	assert.ErrorContains(t, err, "timerMaxNames", "while that batch is being stored")
	release()
	_, _, err = admit("d")
	assert.NoError(t, err, "after its release")
}
