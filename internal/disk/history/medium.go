package history

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
)

// A medium is the file, or memory in its place.
type medium interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Truncate(size int64) error
}

// openFile opens the file of a store.
func openFile(store string, create bool) (_ medium, size int64, err error) {
	dir, flags := filepath.Join(store, Dir), os.O_RDWR
	if create {
		flags |= os.O_CREATE
		if err := os.Mkdir(dir, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, 0, err
		}
	}
	f, err := os.OpenFile(filepath.Join(dir, fileName), flags, 0o644)
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, info.Size(), nil
}

// memory holds the pages that were written, by number.
type memory map[int64]*[pageSize]byte

func (m memory) ReadAt(b []byte, at int64) (int, error) {
	clear(b)
	for done := 0; done < len(b); {
		next := at + int64(done)
		if page := m[next/pageSize]; page != nil {
			copy(b[done:], page[next%pageSize:])
		}
		done += int(pageSize - next%pageSize)
	}
	return len(b), nil
}

func (m memory) WriteAt(b []byte, at int64) (int, error) {
	for done := 0; done < len(b); {
		next := at + int64(done)
		if m[next/pageSize] == nil {
			m[next/pageSize] = new([pageSize]byte)
		}
		done += copy(m[next/pageSize][next%pageSize:], b[done:])
	}
	return len(b), nil
}

func (m memory) Truncate(size int64) error {
	maps.DeleteFunc(m, func(number int64, _ *[pageSize]byte) bool { return number*pageSize >= size })
	return nil
}

func (m memory) Close() error { return nil }
