// Package sparse writes the files of a copied store, and leaves their zeros as holes.
package sparse

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/wheelmq/wheelmq/internal/disk/osfile"
)

// FileMode and dirMode admit only the owner, because a store contains passwords.
const FileMode, dirMode = 0o600, 0o700

// ChunkSize is the unit in which zeros are skipped.
const ChunkSize = 64 << 10

var (
	zeros   [ChunkSize]byte
	buffers = sync.Pool{New: func() any { return new([ChunkSize]byte) }}
)

// IsHole reports whether a chunk of at most ChunkSize has only zeros.
func IsHole(chunk []byte) bool { return bytes.Equal(chunk, zeros[:len(chunk)]) }

// MakeDir creates a directory of a store, with its parents.
func MakeDir(path string) error { return os.MkdirAll(path, dirMode) }

// Make creates a file of a store as one hole.
func Make(path string, size int64) error {
	if err := MakeDir(filepath.Dir(path)); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, FileMode)
	if err != nil {
		return err
	}
	osfile.AllowHoles(f)
	return errors.Join(f.Truncate(size), f.Close())
}

// Fill writes length bytes of r into a file of Make, from an offset on. Zeros stay holes.
func Fill(path string, r io.Reader, offset, length int64) (err error) {
	out, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	buffer := buffers.Get().(*[ChunkSize]byte)
	defer buffers.Put(buffer)
	for at := int64(0); at < length; at += ChunkSize {
		chunk := buffer[:min(ChunkSize, length-at)]
		if _, err := io.ReadFull(r, chunk); err != nil {
			return err
		}
		if IsHole(chunk) {
			continue
		}
		if _, err := out.WriteAt(chunk, offset+at); err != nil {
			return err
		}
	}
	return nil
}
