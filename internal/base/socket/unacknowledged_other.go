//go:build !linux

package socket

import "syscall"

// LimitUnacknowledged does nothing on this system.
func LimitUnacknowledged(string, string, syscall.RawConn) error { return nil }
