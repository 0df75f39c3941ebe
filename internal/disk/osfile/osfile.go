// Package osfile provides the file operations that differ between Unix and Windows, with the behavior that they have on Unix.
package osfile

import "errors"

// ErrLocked reports that a lock has another holder. No function of this package waits for a lock.
var ErrLocked = errors.New("the file is locked")

// LockMode is the kind of a lock.
type LockMode int

// A file has any number of shared locks, or one exclusive lock.
const (
	Shared LockMode = iota
	Exclusive
)

// Info describes how a file or directory is stored.
type Info struct {
	Dir       bool
	Device    uint64 // identifies the file system
	Allocated int64  // bytes on the disk, without holes
}
