package journal_test

import (
	"errors"
	"testing"

	"github.com/wheelmq/wheelmq/broker/pop/journal"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/store/region"
)

// keeper is an empty journal.State.
type keeper struct{}

func (keeper) Rewrite(uint32, byte, []byte) error { return nil }
func (keeper) RewriteRest(uint32) error           { return nil }
func (keeper) Idle(uint32) bool                   { return true }
func (keeper) Size() int64                        { return 0 }
func (keeper) Watermark() int64                   { return 0 }

// The last save of the offsets calls Sync after Close. Real files are needed: an unmapped one cannot be synced.
func TestClose_NothingIsLeftToSync(t *testing.T) {
	t.Parallel()
	log := testlog.Quiet()
	j := journal.Open(journal.Options{FS: region.OS{Root: t.TempDir()}, Dir: "pop", FileSize: 64 << 10, WireClock: clock.Real{}, Log: log, State: keeper{}})
	require.NoError(t, rig.Err(j.Replay(func(uint32, byte, []byte) {})))
	j.Start()
	subject := journal.Subject{Kind: 1, Declaration: []byte("window")}
	for range 2 {
		_, _, err := j.Append(&subject, 2, []byte("popped"), false)
		require.NoError(t, err)
		require.NoError(t, j.Sync())
	}
	require.NoError(t, j.Close())
	require.NoError(t, j.Sync())
}

// No other file shows that the only one was synced.
func TestClose_ALostHeaderIsDamage(t *testing.T) {
	t.Parallel()
	disk := region.NewMemory()
	r, _ := open(t, disk, false)
	require.NoError(t, rig.Err(r.set(1, 1, false, nil)))
	require.NoError(t, r.journal.Close())
	spoil(t, disk, "pop/0000000001", 20)
	r, found := open(t, disk, false)
	assert.True(t, found.Damage.Any(), "found %+v", found)
	r.want(t, map[uint64]uint64{1: 1})
	require.NoError(t, r.journal.Close())
}

// Only the header of the only file was synced. The records after it are still used.
func TestReplay_ALostHeaderAfterAKillIsDamage(t *testing.T) {
	t.Parallel()
	disk := region.NewMemory()
	r, _ := open(t, disk, false)
	require.NoError(t, rig.Err(r.set(1, 1, false, nil)))
	var left *region.Memory
	r.journal.Hold(func() { left = disk.Killed() })
	require.NoError(t, r.journal.Close())
	spoil(t, left, "pop/0000000001", 20)
	r, found := open(t, left, false)
	assert.Equal(t, found.Damage.Places, 1, "found %+v", found)
	r.want(t, map[uint64]uint64{1: 1})
	require.NoError(t, r.journal.Close())
}

func TestFailedSync_IsFinalAndTheNextReplayWritesAgain(t *testing.T) {
	t.Parallel()
	disk := region.NewMemory()
	r, _ := open(t, disk, false)
	_, err := r.set(1, 10, false, nil)
	require.NoError(t, errors.Join(err, r.journal.Sync()))
	disk.FailSyncs("pop", true)
	require.NoError(t, rig.Err(r.set(2, 20, true, nil)))
	first := r.journal.Sync()
	disk.FailSyncs("pop", false)
	for i, err := range []error{first, r.journal.Sync(), r.journal.Err(), r.journal.Close()} {
		assert.ErrorIs(t, err, journal.ErrBroken, "call %d", i)
	}
	for _, after := range []func() *region.Memory{func() *region.Memory { return disk }, disk.Crash} {
		r, found := open(t, after(), false)
		if err := r.journal.Close(); err != nil || r.values[2].n != 20 || found.Damage.Any() {
			t.Errorf("values %v, found %+v: %v", r.values, found, err)
		}
	}
}
