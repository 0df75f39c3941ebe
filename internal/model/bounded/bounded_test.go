package bounded

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestCheckEach_JudgesTheLongest(t *testing.T) {
	assert.NoError(t, Name.CheckEach("a name", strings.Repeat("x", 4096), "x"))
	assert.ErrorContains(t, Name.CheckEach("a name", "x", strings.Repeat("x", 4097), "x"), "a name has 4097 bytes")
}
