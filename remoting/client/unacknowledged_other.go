//go:build !linux

package client

import "syscall"

func limitUnacknowledged(string, string, syscall.RawConn) error { return nil }
