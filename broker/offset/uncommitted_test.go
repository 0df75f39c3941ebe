package offset_test

import (
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestNeverCommits_BeginsFiveMinutesAfterTheFirstMessage(t *testing.T) {
	t.Parallel()
	dir, wire := t.TempDir(), clock.NewVirtual(0)
	table := open(t, dir, wire)
	pullAt := func(at time.Duration, found bool) (neverCommits bool) {
		wire.Set(at.Milliseconds())
		table.RecordUncommitted(b("g"), b("T"), 0, 7, found)
		return table.NeverCommits(b("g"), b("T"))
	}
	assert.False(t, pullAt(0, false), "after an empty pull")
	assert.False(t, pullAt(time.Hour, true), "the group has had nothing to commit so far")
	assert.False(t, pullAt(time.Hour+5*time.Minute-time.Millisecond, true), "a checkpoint may still come")
	assert.Equal(t, table.QueryStart(b("g"), b("T"), 0), 7)
	assert.True(t, pullAt(time.Hour+5*time.Minute, false), "after five minutes")

	require.NoError(t, table.Save())
	table = open(t, dir, wire)
	assert.True(t, table.NeverCommits(b("g"), b("T")), "after a restart")
	table.Commit(b("g"), b("T"), 1, 0)
	assert.False(t, table.NeverCommits(b("g"), b("T")), "after a commit in another queue")
}

func TestNeverCommits_IsSavedWithoutAnotherChange(t *testing.T) {
	t.Parallel()
	dir, wire := t.TempDir(), clock.NewVirtual(0)
	table := open(t, dir, wire)
	for _, at := range []time.Duration{0, 5 * time.Minute} {
		wire.Set(at.Milliseconds())
		table.RecordUncommitted(b("g"), b("T"), 0, 7, true)
		require.NoError(t, table.Save())
	}
	assert.True(t, open(t, dir, wire).NeverCommits(b("g"), b("T")), "after a restart")
}
