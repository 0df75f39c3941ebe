package region

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"

	"golang.org/x/sys/unix"
)

// dataReader is an FS that implements ReadData.
type dataReader interface {
	ReadData(name string, b []byte) (n int, err error)
}

// ReadData reads the beginning of a sparse file of len(b) bytes without mapping it. All bytes of the file from n on are
// zero. The error is errors.ErrUnsupported if the tree cannot do that.
func ReadData(tree FS, name string, b []byte) (n int, err error) {
	if reader, ok := tree.(dataReader); ok {
		return reader.ReadData(name, b)
	}
	return 0, errors.ErrUnsupported
}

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

// ReadData implements the function of that name.
func (m *Memory) ReadData(name string, b []byte) (n int, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.names[name]
	if f == nil || f.dir {
		return 0, fmt.Errorf("region: %s: %w", name, ErrNotExist)
	}
	data := f.b
	for bytes.HasSuffix(data, zeroPage[:]) {
		data = data[:len(data)-len(zeroPage)]
	}
	return copy(b, bytes.TrimRight(data, "\x00")), nil
}

// ReadData implements the function of that name.
func (f *Faulty) ReadData(name string, b []byte) (int, error) { return ReadData(f.FS, name, b) }

// ReadData implements the function of that name.
func (k *Killable) ReadData(name string, b []byte) (int, error) { return ReadData(k.FS, name, b) }
