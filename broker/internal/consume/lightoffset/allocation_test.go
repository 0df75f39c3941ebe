//go:build !race

package lightoffset

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/persist"
)

func TestCommit_AllocatesOnlyForRecords(t *testing.T) {
	offsets, group, at := offsetsOf(t, optionsOf(t), persist.At(t.TempDir())), device(1), int64(0)
	if n := testing.AllocsPerRun(900, func() {
		at++
		offsets.Commit(group, queue, 0, offsets.Query(group, queue, 0)+1)
	}); n >= 1 {
		t.Errorf("%.1f allocations", n)
	}
	if got := offsets.Query(group, queue, 0); got != at-1 || offsets.Rows() != 0 {
		t.Errorf("the offset is %d after %d commits, with %d rows", got, at, offsets.Rows())
	}
}
