package transaction

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

// The mark of a recheck is written after its new half message. Without recovery, a second recheck would deliver a second copy.
func TestRecheck_IsNotOfferedAgainAfterAnInterruption(t *testing.T) {
	for across, interrupt := range interruptions {
		t.Run("across "+across, func(t *testing.T) {
			l := newLab(rig.New(t))
			l.prepare("K")
			l.discard()
			again := l.recheck()
			interrupt(l)

			assert.Equal(t, l.handleAll(l.s.Recheck), 0, "left to recheck")
			require.NoError(t, l.end(again, message.SysFlagCommit, true))
			l.delivered("K")
		})
	}
}
