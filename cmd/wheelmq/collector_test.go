package main

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestGarbagePercent_FallsToAThirdForALargeHeap(t *testing.T) {
	t.Parallel()
	for live, want := range map[uint64]int{0: 100, 64 << 20: 100, 128 << 20: 50, 192 << 20: 33, 1 << 40: 33} {
		assert.Equal(t, garbagePercent(live), want, live)
	}
}
