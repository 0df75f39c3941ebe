package operations

import (
	"context"
	"errors"
	"testing"
)

func TestTurns_AFurtherRequestWaitsUntilOneEnds(t *testing.T) {
	turns := NewTurns(0)
	take := func() func() {
		end, err := turns.Take(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return end
	}
	take()
	end := take()
	end()
	end()
	take()
	left, leave := context.WithCancel(t.Context())
	leave()
	if _, err := turns.Take(left); !errors.Is(err, context.Canceled) {
		t.Errorf("a third request got %v", err)
	}
}
