package main

import "testing"

func TestGarbagePercent_FallsToHalfForALargeHeap(t *testing.T) {
	t.Parallel()
	for live, want := range map[uint64]int{0: 100, 96 << 20: 100, 128 << 20: 75, 192 << 20: 50, 1 << 40: 50} {
		if got := garbagePercent(live); got != want {
			t.Errorf("%d bytes: %d%%, want %d%%", live, got, want)
		}
	}
}
