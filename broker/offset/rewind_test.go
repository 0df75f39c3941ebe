package offset_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
)

// In these tests, the log holds one queue with records of one byte, so a queue offset equals its log offset.
const (
	committed = 10
	survived  = 100 // the end of the log after the loss
	queueEnd  = 200 // producers have since reused the lost offsets
)

func reader(connID uint64) offset.Reader {
	return offset.Reader{ConnID: connID, Group: "g", Topic: "T"}
}

// rewound returns a table that has just lost the end of its log. ownOffsets says that the group has pull consumers.
func rewound(t *testing.T, ownOffsets bool) *offset.Table {
	wire := clock.NewVirtual(0)
	table := require.Value(offset.New(offset.Options{
		WireClock: wire, Clock: wire, Log: testlog.Quiet(), Config: persist.At(t.TempDir()),
		OffsetAt: func(_ string, _ int32, logOffset int64) int64 { return min(logOffset, queueEnd) },
		IsPull:   func(string) bool { return ownOffsets },
		IsPush:   func(string) bool { return !ownOffsets },
	}))(t)
	table.Commit(b("g"), b("T"), 0, committed)
	table.Rewind(survived, "test")
	return table
}

// position returns the offset at which a consumer with its own offsets continues.
func position(table *offset.Table, r offset.Reader, at int64, broadcast bool) int64 {
	if to, moved := table.MoveOutOfLoss(r, at, broadcast); moved {
		return to
	}
	return at
}

func TestRewind_MovesOwnOffsetsOnlyOutOfLostHistory(t *testing.T) {
	t.Parallel()
	for at, want := range map[int64]int64{0: 0, committed + 1: committed + 1, survived: survived, survived + 1: survived, queueEnd: survived} {
		table := rewound(t, true)
		assert.Equal(t, position(table, reader(1), at, false), want, "a pull at %d", at)
		assert.Equal(t, table.LowerCommit(1, b("g"), b("T"), 0, at), want, "a commit of %d", at)
	}
}

func TestRewind_MovesAPushConsumerToItsCommittedOffset(t *testing.T) {
	t.Parallel()
	// The consumer may have failed a surviving message whose retry was lost.
	table := rewound(t, false)
	to, moved := table.MoveBack(reader(1), survived)
	assert.True(t, moved, "the consumer kept its position")
	assert.Equal(t, to, committed)
	assert.Equal(t, rewound(t, false).LowerCommit(1, b("g"), b("T"), 0, survived), committed, "its commit")
}

// An ordered consumer that has lost its lock pulls nothing, but repeats its commit. The member that holds the queue meanwhile may
// pull up to that offset, and release the queue without consuming the messages.
func TestRewind_AnotherMembersPullDoesNotValidateARejectedCommit(t *testing.T) {
	t.Parallel()
	const stale = 150
	table := rewound(t, false)
	commit := func(connID uint64) int64 { return table.LowerCommit(connID, b("g"), b("T"), 0, stale) }
	require.Equal(t, commit(1), committed)

	table.Give(reader(2), queueEnd)
	assert.Equal(t, commit(1), committed, "the repeated commit")
	assert.Equal(t, commit(2), stale, "the commit of the member that has pulled")
	assert.Equal(t, commit(3), stale, "its commit after a reconnect")

	table.Give(reader(1), queueEnd)
	assert.Equal(t, commit(1), stale, "after the first member has pulled that far itself")
}

func TestRewind_AResetValidatesARejectedCommit(t *testing.T) {
	t.Parallel()
	table := rewound(t, false)
	require.Equal(t, table.LowerCommit(1, b("g"), b("T"), 0, 150), committed)
	table.Give(reader(0), 150)
	assert.Equal(t, table.LowerCommit(1, b("g"), b("T"), 0, 150), 150)
}

func TestRewind_ServesAConsumerThatInsistsOnItsOffset(t *testing.T) {
	t.Parallel()
	table := rewound(t, true)
	require.Equal(t, position(table, reader(1), 150, false), survived)
	assert.Equal(t, position(table, reader(1), 150, false), 150, "the same connection")
	assert.Equal(t, position(table, reader(2), 150, false), survived, "another connection")
}

func TestRewind_JudgesEachBroadcastingMemberSeparately(t *testing.T) {
	t.Parallel()
	for broadcast, want := range map[bool]int64{false: 140, true: survived} {
		table := rewound(t, true)
		require.Equal(t, position(table, reader(1), 150, broadcast), survived)
		table.Give(reader(1), queueEnd)
		assert.Equal(t, position(table, reader(2), 140, broadcast), want, "broadcast=%v", broadcast)
	}
}

func TestRewind_ASecondLossKeepsTheFirstUntilAConsumerHasReturned(t *testing.T) {
	t.Parallel()
	const survivedAgain = 180
	table := rewound(t, true)
	table.Rewind(survivedAgain, "test")
	assert.Equal(t, position(table, reader(1), 150, false), survived, "a consumer that missed both losses")

	table.Give(reader(1), queueEnd)
	table.Rewind(survivedAgain, "test")
	assert.Equal(t, position(table, reader(1), queueEnd, false), survivedAgain, "a consumer that has read since the first loss")
}
