//go:build linux || darwin

package clock

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

// The other tests simulate suspends. This one checks that the operating system supplies what they assume.
func TestBootClock_ComesFromTheKernel(t *testing.T) {
	boot, id := bootClock(func() int64 { return 0 })
	assert.AtLeast(t, boot(), 1, "nanoseconds since boot")
	assert.Equal(t, BootID(), id, "the ID is stable")
}
