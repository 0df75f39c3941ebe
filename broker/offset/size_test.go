package offset_test

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/require"
)

// A scan of the table for each name would not end within the test's timeout.
func TestRows_AreFoundWithoutAScan(t *testing.T) {
	t.Parallel()
	const n = 100_000
	table := open(t, t.TempDir(), clock.NewVirtual(0))
	for i := range n {
		table.Commit(b("g"+strconv.Itoa(i)), b("T"+strconv.Itoa(i/2)), 0, 1)
	}
	for i := 0; i < n; i += 2 {
		first, second, topic := "g"+strconv.Itoa(i), "g"+strconv.Itoa(i+1), "T"+strconv.Itoa(i/2)
		table.DeleteGroup(first)
		if groups, topics := table.Groups(topic), table.Topics(second); !slices.Equal(groups, []string{second}) || !slices.Equal(topics, []string{topic}) {
			t.Fatalf("%s has %v, and %s has %v", topic, groups, second, topics)
		}
		table.DeleteTopic(topic)
		left := len(table.Groups(topic)) + len(table.Topics(first)) + len(table.Topics(second))
		require.AtMost(t, left, 0, "rows of %s are left", topic)
	}
	if table.Rows() > 0 || len(table.AllGroups()) > 0 {
		t.Errorf("%d rows are left", table.Rows())
	}
}

func TestSave_WritesTheSnapshotWithoutAllocatingPerRow(t *testing.T) {
	const rows = 5000
	dir := t.TempDir()
	table := open(t, dir, clock.NewVirtual(0))
	for i := range rows {
		table.Commit(b(`g"\\`+strconv.Itoa(i/3)), b("T"+strconv.Itoa(i%7)), int32(i%11), int64(i))
	}
	table.Reset("g", "T", 1, 7)
	next := int64(0)
	allocations := testing.AllocsPerRun(1, func() {
		next++
		table.Commit(b("g"), b("T"), 0, next)
		if err := table.Save(); err != nil {
			t.Fatal(err)
		}
	})
	if allocations > rows/10 {
		t.Errorf("a save of %d rows allocates %v times", rows, allocations)
	}
	var saved offset.Snapshot
	text, err := os.ReadFile(filepath.Join(dir, "consumerOffset.json"))
	require.NoError(t, errors.Join(err, json.Unmarshal(text, &saved)))
	want := table.Snapshot()
	if !reflect.DeepEqual(saved.OffsetTable, want.OffsetTable) || !reflect.DeepEqual(saved.GroupTopicMap, want.GroupTopicMap) || len(saved.Resets) != 1 {
		t.Errorf("the file differs from the table: %.300s", text)
	}
}
