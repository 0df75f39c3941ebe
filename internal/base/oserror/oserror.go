// Package oserror recognizes the errors of system calls on every platform. Windows has its own error numbers, which never
// match the POSIX constants of package syscall.
package oserror

import (
	"errors"
	"syscall"
)

// Is reports whether err wraps a POSIX error number or this platform's equivalent.
func Is(err error, posix syscall.Errno) bool {
	return errors.Is(err, posix) || isEquivalent(err, posix)
}
