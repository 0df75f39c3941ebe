package lightoffset

import (
	"errors"
	"testing"

	"github.com/wheelmq/wheelmq/health"
)

func TestSave_KeepsWhatTheStoreRefuses(t *testing.T) {
	t.Parallel()
	const devices = 3
	o := optionsOf(t)
	table := New(o)
	table.unwritten.recordBytes = 1 // a record for each offset
	for n := range devices {
		table.Set(device(n), queue, 7)
	}
	o.Store.Seal(errors.New("sealed"))
	if err := table.Save(); err == nil || table.Check().State != health.Degraded {
		t.Errorf("a refused save: %v, %+v", err, table.Check())
	}
	o.Store.Seal(nil)
	if err := table.Save(); err != nil || table.Check().State != health.Up {
		t.Errorf("the next save: %v, %+v", err, table.Check())
	}
	started := New(o)
	for n := range devices {
		if got := started.Get(device(n), queue); got != 7 {
			t.Errorf("after a start, device %d is at %d", n, got)
		}
	}
}
