//go:build unix

package server

import (
	"net"
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/transport"
)

// enroll hands a new connection to an event loop.
func (s *Server) enroll(c net.Conn) {
	allowRests := s.keepLoopsAwake()
	defer allowRests()
	if _, err := s.loopGroup.Enroll(c); err != nil {
		s.opts.Acceptor.LogRefusal(transport.AddrPort(c.RemoteAddr()), err)
	}
}

func write(fd int, b []byte) (int, error) { return unix.Write(fd, b) }

func writev(fd int, vector [][]byte) (int, error) { return unix.Writev(fd, vector) }

func closeWrite(fd int) error { return unix.Shutdown(fd, unix.SHUT_WR) }

// isFull reports whether a socket has no room for a write.
func isFull(fd int) bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, 0)
	return n == 0 && err == nil
}

// localAddr asks the kernel for the address a socket is bound to: of an accepted socket,
// the address that its client reached.
func localAddr(fd int) netip.AddrPort {
	sa, err := unix.Getsockname(fd)
	if err != nil {
		return netip.AddrPort{}
	}
	return addrPort(sa)
}

// remoteAddr asks the kernel for the address of the other end.
func remoteAddr(fd int) netip.AddrPort {
	sa, err := unix.Getpeername(fd)
	if err != nil {
		return netip.AddrPort{}
	}
	return addrPort(sa)
}

func addrPort(sa unix.Sockaddr) netip.AddrPort {
	switch a := sa.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *unix.SockaddrInet6:
		return netip.AddrPortFrom(netip.AddrFrom16(a.Addr).Unmap(), uint16(a.Port))
	default:
		return netip.AddrPort{}
	}
}
