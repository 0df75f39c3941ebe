//go:build unix

package oserror

import "syscall"

func isEquivalent(error, syscall.Errno) bool { return false }
