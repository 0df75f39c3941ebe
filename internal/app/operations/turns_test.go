package operations

import (
	"context"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestTurns_AFurtherRequestWaitsUntilOneEnds(t *testing.T) {
	turns := NewTurns(0)
	take := func() func() {
		end, err := turns.Take(t.Context())
		require.NoError(t, err)
		return end
	}
	take()
	end := take()
	end()
	end()
	take()
	left, leave := context.WithCancel(t.Context())
	leave()
	_, err := turns.Take(left)
	assert.ErrorIs(t, err, context.Canceled, "a third request")
}

func TestDefineList_RunsWithinItsTurn(t *testing.T) {
	DefineList("turns", func(_ context.Context, at Target, _ None) (int, error) { return len(at.Lists), nil })
	defer delete(procedures, "turns")
	var taken strings.Builder
	at := Target{Local: &Local{Lists: NewTurns(0)}}
	require.NoError(t, procedures["turns"](t.Context(), at, []byte("{}"), &taken))
	assert.Equal(t, taken.String(), "1\n")
	assert.Equal(t, len(at.Lists), 0)
}
