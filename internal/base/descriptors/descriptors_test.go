package descriptors

import (
	"io/fs"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestRetry_WaitsOnlyForDescriptors(t *testing.T) {
	failures := []error{syscall.EMFILE, &fs.PathError{Err: syscall.ENFILE}, syscall.EIO, nil}
	calls := 0
	_, err := Retry(func() (int, error) {
		calls++
		return 0, failures[calls-1]
	})
	assert.ErrorIs(t, err, syscall.EIO, "after %d calls", calls)
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		waited, _ := Retry(func() (time.Duration, error) { return time.Since(began), syscall.EMFILE })
		assert.Equal(t, waited, 30*time.Second)
	})
}
