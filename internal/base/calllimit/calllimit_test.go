package calllimit

import (
	"context"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestContext_EndsWithItsParent(t *testing.T) {
	parent, end := context.WithCancel(t.Context())
	ctx, cancel := Context(parent, time.Hour)
	defer cancel()
	end()
	assert.ErrorIs(t, ctx.Err(), context.Canceled)
}
