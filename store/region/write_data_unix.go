//go:build unix

package region

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// WriteData implements the function of that name, with a quarter of the system calls that a mapping takes.
func (o OS) WriteData(name string, size, at int64, b []byte) error {
	if o.ReadOnly || !writesAreMapped {
		return errors.ErrUnsupported
	}
	path := o.path(name)
	fd, err := openToWrite(path)
	if err == nil {
		err = errors.Join(writeData(fd, size, at, b), unix.Close(fd))
	}
	if errors.Is(err, unix.EINTR) {
		return o.WriteData(name, size, at, b)
	}
	if err != nil {
		return fmt.Errorf("region: %w", WrapNoSpace(&fs.PathError{Op: "write", Path: path, Err: err}))
	}
	return nil
}

func openToWrite(path string) (fd int, err error) {
	const flags = unix.O_WRONLY | unix.O_CREAT | unix.O_CLOEXEC
	if fd, err = unix.Open(path, flags, 0o644); !errors.Is(err, unix.ENOENT) {
		return fd, err
	}
	if dir := filepath.Dir(path); unix.Mkdir(dir, 0o755) != nil {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return 0, err
		}
	}
	return unix.Open(path, flags, 0o644)
}

func writeData(fd int, size, at int64, b []byte) error {
	end, err := unix.Seek(fd, 0, unix.SEEK_END)
	if err == nil && end < size {
		err = unix.Ftruncate(fd, size)
	}
	for err == nil && len(b) > 0 {
		var n int
		if n, err = unix.Pwrite(fd, b, at); err == nil {
			at, b = at+int64(n), b[n:]
		}
	}
	return err
}
