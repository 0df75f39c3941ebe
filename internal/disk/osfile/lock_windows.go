package osfile

import (
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// Lock locks a file until f is closed. Windows forbids reading a locked range, so the lock lies far beyond the content.
func Lock(f *os.File, mode LockMode) error { return lockByte(f, mode, math.MaxInt32) }

// LockFirstByte takes the kind of lock that Java takes.
func LockFirstByte(f *os.File, mode LockMode) error { return lockByte(f, mode, 0) }

func lockByte(f *os.File, mode LockMode, offset uint32) error {
	flags := uint32(windows.LOCKFILE_FAIL_IMMEDIATELY)
	if mode == Exclusive {
		flags |= windows.LOCKFILE_EXCLUSIVE_LOCK
	}
	err := windows.LockFileEx(windows.Handle(f.Fd()), flags, 0, 1, 0, &windows.Overlapped{Offset: offset})
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return ErrLocked
	}
	return err
}

// LockDir locks a directory exclusively until the result is closed. Windows cannot lock the directory itself, so the lock
// is a temporary file that only one handle may have open.
func LockDir(path string) (io.Closer, error) {
	f, err := createFile(filepath.Join(path, ".lock"), windows.GENERIC_WRITE, 0, windows.OPEN_ALWAYS, windows.FILE_FLAG_DELETE_ON_CLOSE)
	if errors.Is(err, windows.ERROR_SHARING_VIOLATION) {
		return nil, ErrLocked
	}
	if err != nil {
		return nil, err
	}
	return f, nil
}
