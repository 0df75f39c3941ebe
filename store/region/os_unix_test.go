//go:build unix

package region_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/store/region"
)

// TestOS_NoSpace_IsAnErrorOfReserve asks for more than any disk has.
func TestOS_NoSpace_IsAnErrorOfReserve(t *testing.T) {
	t.Parallel()
	const size = 1 << 43
	r := mapped(t, region.OS{Root: t.TempDir()}, "huge", size)
	defer r.Close()
	assert.ErrorIs(t, r.Reserve(0, size), region.ErrNoSpace, "reserving more than the disk")
}
