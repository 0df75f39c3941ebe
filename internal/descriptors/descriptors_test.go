package descriptors

import (
	"io/fs"
	"testing"

	"golang.org/x/sys/unix"
)

func TestRetry_WaitsOnlyForDescriptors(t *testing.T) {
	failures := []error{unix.EMFILE, &fs.PathError{Err: unix.ENFILE}, unix.EIO, nil}
	calls := 0
	_, err := Retry(func() (int, error) {
		calls++
		return 0, failures[calls-1]
	})
	if err != unix.EIO {
		t.Errorf("got %v after %d calls", err, calls)
	}
}
