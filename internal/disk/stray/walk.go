package stray

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"

	"github.com/wheelmq/wheelmq/internal/disk/filename"
)

// Files calls visit for each regular file below root/dir, in order, with the name from root. It leaves out stray entries and
// those that skip names. Like the server, Files follows symbolic links, but none to root or to a directory that the walk is in.
// A file that is deleted meanwhile is no error; a link that leads nowhere is one, because a disk may be missing.
func Files(root, dir string, skip func(name string) bool, visit func(name string, info fs.FileInfo)) error {
	w := walk{root: root, skip: skip, visit: visit}
	if dir == "" {
		return w.enter(dir, nil)
	}
	top, err := os.Stat(root)
	if err != nil {
		return unlessDeleted(root, err)
	}
	return w.enter(dir, []fs.FileInfo{top})
}

type walk struct {
	root  string
	skip  func(string) bool
	visit func(string, fs.FileInfo)
}

func (w walk) enter(name string, above []fs.FileInfo) error {
	at := filename.Join(w.root, name)
	info, err := os.Stat(at)
	if err != nil {
		return unlessDeleted(at, err)
	}
	if info.Mode().IsRegular() {
		w.visit(name, info)
	}
	if !info.IsDir() || slices.ContainsFunc(above, func(dir fs.FileInfo) bool { return os.SameFile(dir, info) }) {
		return nil
	}
	entries, err := ReadDir(at)
	if err != nil {
		return unlessDeleted(at, err)
	}
	for _, entry := range entries {
		below := path.Join(name, filename.Of(entry))
		if w.skip(below) {
			continue
		}
		if err := w.enter(below, append(above, info)); err != nil {
			return err
		}
	}
	return nil
}

// unlessDeleted returns nil for an error that says that the entry is gone, unless the entry is a link.
func unlessDeleted(at string, err error) error {
	if _, noLink := os.Readlink(at); noLink != nil && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
