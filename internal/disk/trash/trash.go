// Package trash deletes files on a system that refuses to delete a mapped file, but lets it be renamed, as Windows does.
//
// The store removes files that readers still map, and may reuse their names at once. So a file first moves to a hidden name
// in the store's root, which listings and backups ignore. It is deleted from there when the system allows it.
package trash

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/wheelmq/wheelmq/internal/base/oserror"
	"github.com/wheelmq/wheelmq/internal/disk/osfile"
)

const prefix = ".deleted-"

// Bin holds the removed files of a directory tree.
type Bin struct {
	Root string
	// Delete deletes one file by its path, or refuses to.
	Delete func(path string) error
}

// Remove frees the name of a file or a whole directory below Root. A missing one is no error.
func (b Bin) Remove(path string) error {
	defer b.Empty()
	// The files move one by one, because a directory with a mapped file cannot be renamed.
	err := filepath.WalkDir(path, func(file string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			err = b.take(file)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	if err != nil {
		return err
	}
	return os.RemoveAll(path)
}

func (b Bin) take(file string) error {
	err := osfile.Rename(file, filepath.Join(b.Root, prefix+rand.Text()))
	if oserror.Is(err, syscall.EXDEV) || oserror.Is(err, syscall.ENOSPC) {
		return b.Delete(file) // it cannot get the new name
	}
	return err
}

// Empty deletes the removed files that are no longer in use, including those of an earlier process. Whatever fails is
// left for the next call.
func (b Bin) Empty() {
	entries, _ := os.ReadDir(b.Root)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			_ = b.Delete(filepath.Join(b.Root, e.Name()))
		}
	}
}
