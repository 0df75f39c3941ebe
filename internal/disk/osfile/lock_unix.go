//go:build unix

package osfile

import (
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// Lock locks a file until f is closed.
func Lock(f *os.File, mode LockMode) error {
	how := unix.LOCK_SH
	if mode == Exclusive {
		how = unix.LOCK_EX
	}
	err := unix.Flock(int(f.Fd()), how|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return ErrLocked
	}
	return err
}

// LockFirstByte takes the kind of lock that Java takes. It excludes only other processes, and it ends when this process
// closes any descriptor of the file.
func LockFirstByte(f *os.File, mode LockMode) error {
	lock := unix.Flock_t{Type: unix.F_RDLCK, Len: 1}
	if mode == Exclusive {
		lock.Type = unix.F_WRLCK
	}
	return unix.FcntlFlock(f.Fd(), unix.F_SETLK, &lock)
}

// LockDir locks a directory exclusively until the result is closed.
func LockDir(path string) (io.Closer, error) {
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := Lock(dir, Exclusive); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}
