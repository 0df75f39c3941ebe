package operations

import (
	"context"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
)

func TestTurns_AFurtherRequestWaitsUntilOneEnds(t *testing.T) {
	turns := NewTurns(0)
	take := func() func() {
		return require.Value(turns.Take(t.Context()))(t)
	}
	take()
	end := take()
	end()
	end()
	take()
	left, leave := context.WithCancel(t.Context())
	leave()
	assert.ErrorIs(t, rig.Err(turns.Take(left)), context.Canceled, "a third request")
	assert.Equal(t, cap(NewTurns(1<<30)), 4)
}

func TestDefineList_RunsWithinItsTurn(t *testing.T) {
	DefineList("turns", func(_ context.Context, at Target, _ None) (int, error) { return len(at.Lists), nil })
	defer delete(procedures, "turns")
	var taken strings.Builder
	at := Target{Local: &Local{Lists: NewTurns(0)}}
	require.NoError(t, procedures["turns"](t.Context(), at, []byte("{}"), &taken))
	assert.Equal(t, taken.String(), "1\n")
	assert.Equal(t, len(at.Lists), 0)
	busy := Target{Local: &Local{Lists: make(Turns), Exports: make(Turns)}}
	for _, name := range []string{"pending", "parked", "parked-after", "dead-letters", allPendingOperation} {
		assert.ErrorContains(t, procedures[name](rig.Ended(), busy, []byte("null"), nil), "wait for other lists", name)
	}
}
