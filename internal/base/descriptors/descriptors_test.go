package descriptors

import (
	"io/fs"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestRetry_WaitsOnlyForDescriptors(t *testing.T) {
	failures := []error{unix.EMFILE, &fs.PathError{Err: unix.ENFILE}, unix.EIO, nil}
	calls := 0
	_, err := Retry(func() (int, error) {
		calls++
		return 0, failures[calls-1]
	})
	assert.ErrorIs(t, err, unix.EIO, "after %d calls", calls)
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		waited, _ := Retry(func() (time.Duration, error) { return time.Since(began), unix.EMFILE })
		assert.Equal(t, waited, 30*time.Second)
	})
}

func TestAdmit_KeepsAReserve(t *testing.T) {
	var limit unix.Rlimit
	require.NoError(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &limit))
	all := int(min(limit.Cur, math.MaxInt32))
	for urgent, kept := range map[bool]int{false: min(512, all/4), true: min(256, all/8)} {
		assert.NoError(t, Admit(all-kept-1, urgent))
		assert.ErrorContains(t, Admit(all-kept, urgent), "ulimit")
	}
}
