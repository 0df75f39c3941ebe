package journal_test

import (
	"runtime/debug"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestJournal_TheFirstAppendAfterARestartDoesNotSync(t *testing.T) {
	t.Parallel()
	r, disk := fresh(t)
	require.Value(r.set(1, 1, false, nil))(t)
	require.NoError(t, r.journal.Close())

	disk.OnSync(func() {
		assert.False(t, strings.Contains(string(debug.Stack()), ").Append("), "Append waits for the disk")
	})
	r, _ = open(t, disk, false)
	require.Value(r.set(2, 2, false, nil))(t)
	require.NoError(t, r.journal.Close())

	// An unused spare must look like neither corruption nor an unclean stop.
	for range 2 {
		r, found := open(t, disk, false)
		assert.True(t, found.Ended && !found.Damage.Any(), found)
		r.want(t, map[uint64]uint64{1: 1, 2: 2})
		require.NoError(t, r.journal.Close())
	}
}

func TestJournal_WithoutRecordsHasNoFile(t *testing.T) {
	t.Parallel()
	disk := region.NewMemory()
	r, _ := open(t, disk, false)
	require.NoError(t, r.journal.Close())
	require.Len(t, require.Value(disk.List("pop"))(t), 0)
}
