// Package stray recognises the entries that operating systems and file servers put into directories.
package stray

import (
	"io/fs"
	"os"
	"slices"
	"strings"
)

// names come from ext4, Windows and NAS devices. None is a valid topic name.
var names = []string{"lost+found", "Thumbs.db", "desktop.ini", "System Volume Information", "$RECYCLE.BIN", "@eaDir", "#recycle", "Icon\r"}

// Is reports whether a name is stray. That includes every hidden name, such as .DS_Store, ._x, .nfs0001 and .snapshot.
func Is(name string) bool {
	return strings.HasPrefix(name, ".") || slices.ContainsFunc(names, func(known string) bool { return strings.EqualFold(known, name) })
}

// ReadDir is os.ReadDir without the stray entries.
func ReadDir(dir string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return Is(e.Name()) }), err
}
