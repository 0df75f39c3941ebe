package web

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestTopicRow_SumsTheMarksOfBrokerGroups(t *testing.T) {
	open, readOnly := topicRow{Unreadable: 1}, topicRow{Restriction: "Read-only", Unreadable: 2}
	t.Run("a restriction of one group is kept", func(t *testing.T) {
		sum := open
		sum.add(readOnly)
		sum.add(readOnly)
		assert.Equal(t, sum.Restriction, "Read-only")
		assert.True(t, sum.MixedPerms)
		assert.Equal(t, sum.Unreadable, 5)
	})
	t.Run("equal permissions are not mixed", func(t *testing.T) {
		sum := readOnly
		sum.add(readOnly)
		assert.False(t, sum.MixedPerms)
	})
}
