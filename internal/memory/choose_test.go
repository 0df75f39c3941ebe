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
