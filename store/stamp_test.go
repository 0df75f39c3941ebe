package store_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/store"
)

// Store timestamps sit out a clock that is less than a second behind after a restart, even if the last record ends a
// file.
func TestStoreTimestamps_SmallSetbackAcrossRestarts(t *testing.T) {
	t.Parallel()
	const now, ahead = 1_800_000_000_000, 900
	for name, records := range map[string]int{"a record": 1, "a few files": 700, "a full file": 264} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			opts := options(t.TempDir())
			opts.Clock = clock.NewVirtual(now + ahead)
			s := mustOpen(t, opts)
			fill(t, s, 0, records)
			mustClose(t, s)
			for _, at := range []int64{now, now + ahead/2, now + 2*ahead} {
				opts.Clock = clock.NewVirtual(at)
				s = mustOpen(t, opts)
				want := max(at, now+ahead)
				if got := mustPut(t, s, records).StoreTimestamp; got != want {
					t.Errorf("a clock at %d stamps with %d, want %d", at-now, got-now, want-now)
				}
				records++
				mustClose(t, s)
			}
		})
	}
}

func mustPut(t *testing.T, s *store.Store, n int) store.PutResult {
	t.Helper()
	res, pending := s.Put(record(n), nil)
	if pending || !res.OK() {
		t.Fatalf("put: %+v, pending %v", res, pending)
	}
	return res
}
