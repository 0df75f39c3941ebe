//go:build unix

package region

import (
	"errors"
	"fmt"
	"io/fs"

	"golang.org/x/sys/unix"
)

// ReadData implements the function of that name. It does without os.File, which would double the system calls.
func (o OS) ReadData(name string, b []byte) (n int, err error) {
	if !holesAreExact {
		return 0, errors.ErrUnsupported
	}
	path := o.path(name)
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err == nil {
		n, err = readData(fd, b)
		_ = unix.Close(fd) // read-only
	}
	if errors.Is(err, unix.EINTR) {
		return o.ReadData(name, b)
	}
	if err != nil {
		return 0, fmt.Errorf("region: %w", &fs.PathError{Op: "read", Path: path, Err: err})
	}
	return n, nil
}

func readData(fd int, b []byte) (n int, err error) {
	if hole, err := unix.Seek(fd, 0, unix.SEEK_HOLE); err == nil && hole < int64(len(b)) {
		if _, err := unix.Seek(fd, hole, unix.SEEK_DATA); errors.Is(err, unix.ENXIO) {
			b = b[:hole]
		}
	}
	for n < len(b) {
		read, err := unix.Pread(fd, b[n:], int64(n))
		if err != nil || read == 0 {
			return n, err
		}
		n += read
	}
	return n, nil
}
