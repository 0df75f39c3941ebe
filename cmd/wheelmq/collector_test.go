package main

import "testing"

func TestGarbagePercent_FallsToAThirdForALargeHeap(t *testing.T) {
	t.Parallel()
	for live, want := range map[uint64]int{0: 100, 64 << 20: 100, 128 << 20: 50, 192 << 20: 33, 1 << 40: 33} {
		if got := garbagePercent(live); got != want {
			t.Errorf("%d bytes: %d%%, want %d%%", live, got, want)
		}
	}
}
