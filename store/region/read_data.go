package region

import (
	"bytes"
	"errors"
	"fmt"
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
