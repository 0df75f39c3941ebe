package controller

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/wheelmq/wheelmq/internal/failover/election"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestTable_RestoresItsSnapshot(t *testing.T) {
	first, second := newTable(), newTable()
	for name, to := range map[string]*table{"a": first, "line\nbreak": first, "stale": second} {
		g := election.Group{Name: name, Master: 1, InSync: []int64{1}, Members: map[int64]election.Member{1: {Address: "a"}}}
		entry, _ := json.Marshal(g)
		require.NoError(t, to.Apply(entry))
	}
	snapshot, _ := first.Snapshot()
	if err := second.Restore(snapshot); err != nil || !reflect.DeepEqual(first, second) || second.size != len(snapshot) {
		t.Errorf("%v: %+v", err, second.all())
	}
}
