package messageline

import (
	"io"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestEach_CopiesNoEntryAheadOfItsTurn(t *testing.T) {
	array := "[" + strings.Repeat("{},", 10_000) + "{}]"
	allocations := testing.AllocsPerRun(1, func() {
		assert.ErrorIs(t, Each(strings.NewReader(array), func(string, int, []byte) error { return io.EOF }), io.EOF)
	})
	assert.True(t, allocations < 5000, "%v allocations", allocations)
}
