//go:build !linux

package node

import "net"

// reservePort finds a free port. It cannot reserve it here: another process may take it first.
func reservePort(bind string) (port uint16, release func() error, err error) {
	l, err := net.Listen("tcp", net.JoinHostPort(bind, "0"))
	if err != nil {
		return 0, nil, err
	}
	return uint16(l.Addr().(*net.TCPAddr).Port), func() error { return nil }, l.Close()
}
