package memory

import "testing"

func TestChoose_NeverRaisesTheLimit(t *testing.T) {
	detected := Detect()
	if got := Choose(2 * detected.Bytes); got != detected {
		t.Errorf("got %v, want %v", got, detected)
	}
	if got := Choose(detected.Bytes / 2); got.Bytes != detected.Bytes/2 {
		t.Errorf("got %v, want half of %v", got, detected)
	}
}

func TestLimit_AResourceLimitCountsHalf(t *testing.T) {
	cgroup, data := Limit{600 << 20, "cgroup"}, Limit{1000 << 20, "RLIMIT_DATA"}
	if got := cgroup.lower(data); got != data {
		t.Errorf("the lower limit is %v, want %v", got, data)
	}
	if got := New(data, nil).Size(); got != 100<<20 {
		t.Errorf("the budget has %d MiB, want 100", got>>20)
	}
}
