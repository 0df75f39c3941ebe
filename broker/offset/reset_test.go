package offset_test

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
)

func TestResetSurvivesARestart(t *testing.T) {
	t.Parallel()
	dir, wire := t.TempDir(), clock.NewVirtual(0)
	table := open(t, dir, wire)
	table.Commit(b("g"), b("T"), 0, 5)
	table.Commit(b("g"), b("T"), 1, 6)
	table.Reset("g", "T", 0, 2)
	for range 2 {
		require.NoError(t, table.Save())
		table = open(t, dir, wire)
		assert.Equal(t, table.Commit(b("g"), b("T"), 0, 5), offset.Ignored, "a commit of the time before")
		assert.Equal(t, fmt.Sprint(table.TakeReset("g", "T", 0, 10)), "2 true")
	}
	_, ok := table.TakeReset("g", "T", 1, 10)
	assert.False(t, ok, "another queue is reset, too")
	_, ok = table.TakeReset("g", "T", 0, 10)
	assert.False(t, ok, "the pull behind the one that was sent is sent again")
	require.NoError(t, table.Save())
	table = open(t, dir, wire)
	assert.False(t, table.Resetting(), "a reset that is done is remembered")
}

func TestResetIsForgottenWithItsTopicAndGroup(t *testing.T) {
	t.Parallel()
	table := open(t, t.TempDir(), clock.NewVirtual(0))
	table.Reset("g", "T", 0, 2)
	table.Reset("g", "T", 0, 3)
	table.Reset("h", "U", 0, 2)
	table.DeleteTopic("T")
	table.DeleteGroup("h")
	assert.False(t, table.Resetting(), "a reset outlives what it was of")
	assert.False(t, table.ResetPending("g", "T", 0), "a reset outlives what it was of")
	table.Commit(b("i"), b("T"), 0, 9)
	table.Reset("j", "T", 0, 2)
	table.Reset("j", "T", 1, 2)
	table.Clone("i", "j", "T")
	assert.False(t, table.Resetting(), "after a clone")
	assert.DeepEqual(t, table.Committed("j", "T"), map[int32]int64{0: 9})
	assert.EqualSlices(t, table.Groups("T"), []string{"i", "j"}, "groups")
}

// Under profile=5.5.0 a reset ends with the pull that is sent to it.
func TestResetAsInRocketMQ(t *testing.T) {
	t.Parallel()
	log := testlog.Quiet()
	differences := rig.Made(difference.NewSet("5.5.0"))
	wire := clock.NewVirtual(0)
	table := rig.Made(offset.New(offset.Options{WireClock: wire, Clock: wire, Log: log, Config: persist.At(t.TempDir()), Differences: differences}))
	table.Reset("g", "T", 0, 2)
	assert.Equal(t, table.Commit(b("g"), b("T"), 0, 5), offset.Ignored, "a commit before the pull")
	assert.Equal(t, fmt.Sprint(table.TakeReset("g", "T", 0, 10)), "2 true")
	assert.Equal(t, table.Commit(b("g"), b("T"), 0, 5), offset.Stored, "a commit after the pull")
}

// Offsets of a deleted topic do not apply to a new topic of the same name.
func TestATopicThatIsCreatedAgain(t *testing.T) {
	t.Parallel()
	wire := clock.NewVirtual(0)
	table := rig.Made(offset.New(offset.Options{
		WireClock: wire, Clock: wire, Log: testlog.Quiet(), Config: persist.At(t.TempDir()),
		Online: func(group, topic string) bool { return group == "g" && topic == "T" },
	}))
	for _, group := range []string{"g", "offline"} {
		table.Commit(b(group), b("T"), 0, 10)
		table.Pulled(b(group), b("T"), 0, 10)
		table.Pulled(b(group), b("T"), 1, 0)
	}
	table.DeleteTopic("T")
	assert.Equal(t, len(table.Groups("T")), 0)
	assert.Equal(t, table.Commit(b("g"), b("T"), 0, 10), offset.Ignored, "the old offset is inherited")
	assert.Equal(t, table.Query(b("g"), b("T"), 0), offset.None, "the old offset is inherited")
	_, ok := table.TakeReset("offline", "T", 0, 10)
	assert.False(t, ok, "a group that was offline is sent somewhere")
	_, ok = table.TakeReset("g", "T", 1, 10)
	assert.False(t, ok, "a queue whose clients were at its beginning is reset")
	assert.Equal(t, fmt.Sprint(table.TakeReset("g", "T", 0, 10)), "0 true")
	assert.Equal(t, table.Commit(b("g"), b("T"), 0, 0), offset.Adopted, "the client takes it over")
	table.TakeReset("g", "T", 0, 10)
	assert.Equal(t, table.Commit(b("g"), b("T"), 0, 3), offset.Stored)
	assert.False(t, table.Resetting())
}
