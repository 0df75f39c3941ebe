package journal_test

import (
	"errors"
	"testing"

	"github.com/wheelmq/wheelmq/broker/pop/journal"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestFailedSync_IsFinalAndTheNextReplayWritesAgain(t *testing.T) {
	t.Parallel()
	disk := region.NewMemory()
	r, _ := open(t, disk, false)
	_, err := r.set(1, 10, false, nil)
	require.NoError(t, errors.Join(err, r.journal.Sync()))
	disk.FailSyncs("pop", true)
	_, err = r.set(2, 20, true, nil)
	require.NoError(t, err)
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
