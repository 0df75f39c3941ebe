// Package filename converts between the slash-separated names of a store and the names on its disk.
//
// They differ only on Windows, which forbids some names that are valid for a topic, such as a|b and CON. Backups and
// replicas always see the store's names, so they work across platforms.
package filename

import (
	"io/fs"
	"path/filepath"
)

// Join returns the path of a store's name below a directory.
func Join(dir, name string) string { return filepath.Join(dir, toDisk(name)) }

// Of returns the store's name for a directory entry.
func Of(entry fs.DirEntry) string { return fromDisk(entry.Name()) }

// IsLocal reports whether Join stays below its directory.
func IsLocal(name string) bool { return filepath.IsLocal(toDisk(name)) }
