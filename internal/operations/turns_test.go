package operations

import (
	"context"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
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
