package offset_test

import (
	"slices"
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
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
		if left := len(table.Groups(topic)) + len(table.Topics(first)) + len(table.Topics(second)); left > 0 {
			t.Fatalf("%d rows of %s are left", left, topic)
		}
	}
	if table.Rows() > 0 || len(table.AllGroups()) > 0 {
		t.Errorf("%d rows are left", table.Rows())
	}
}
