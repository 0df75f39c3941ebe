package freeport

import (
	"net"
	"testing"
)

// SkipUnlessLocal skips a test if this machine lacks a loopback address. Linux and Windows have all of 127.0.0.0/8.
// By default macOS has only 127.0.0.1, and a connection to any other address hangs.
func SkipUnlessLocal(t testing.TB, ip string) {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(ip, "0"))
	if err != nil {
		t.Skipf("this machine lacks a loopback address: %v", err)
	}
	_ = l.Close()
}
