package memory

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestChoose_NeverRaisesTheLimit(t *testing.T) {
	detected := Detect()
	assert.Equal(t, Choose(2*detected.Bytes), detected)
	got := Choose(detected.Bytes / 2)
	assert.True(t, got.Bytes == detected.Bytes/2, "got %v, want half of %v", got, detected)
}

func TestLimit_AResourceLimitCountsHalf(t *testing.T) {
	cgroup, data := Limit{600 << 20, "cgroup"}, Limit{1000 << 20, "RLIMIT_DATA"}
	assert.Equal(t, cgroup.lower(data), data, "the lower limit")
	got := New(data, nil).Size()
	assert.Equal(t, got, 100<<20, "the budget has %d MiB, want 100", got>>20)
	assert.Equal(t, Limit{1000, "RLIMIT_AS"}.HeapBytes(), 300)
	assert.Equal(t, New(Limit{}, nil).Size(), 64<<20, "the least budget")
	assert.AtLeast(t, New(Limit{}, nil).traffic.heap.limit, 1<<60, "the heap under an unknown limit")
}
