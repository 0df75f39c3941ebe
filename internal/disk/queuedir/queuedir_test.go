package queuedir_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/disk/queuedir"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestNames(t *testing.T) {
	for topic, want := range map[string]string{"Orders": "3", "orders": "3^0", "ORDERS": "3^3f", "orderS": "3^20"} {
		name := queuedir.Name("Orders", topic, 3)
		if got, id, ok := queuedir.Parse("Orders", name); name != want || got != topic || id != 3 || !ok {
			t.Errorf("%s lies in %s, want %s; that reads as %s, %d, %v", topic, name, want, got, id, ok)
		}
	}
	topic, _, _ := queuedir.Parse("azAZ", queuedir.Name("azAZ", "AZaz", 0))
	assert.Equal(t, topic, "AZaz")
	for _, name := range []string{"", "x", "-1", "3^", "3^z", "3^-1", "^1"} {
		_, _, ok := queuedir.Parse("Orders", name)
		assert.False(t, ok, "%q counts as a queue", name)
	}
}
