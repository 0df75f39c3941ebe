package server

import (
	"net/netip"
	"strconv"

	"golang.org/x/sys/unix"
)

// withBothFamilies drops an unspecified host, with which gnet would listen on only IPv4 or only IPv6. Package net serves
// both for 0.0.0.0 and for ::, and so do the other ports.
func withBothFamilies(addr string) string {
	parsed, err := netip.ParseAddrPort(addr)
	if err != nil || !parsed.Addr().IsUnspecified() || !hasDualStack() {
		return addr
	}
	return ":" + strconv.Itoa(int(parsed.Port()))
}

// hasDualStack reports whether the machine has IPv6 sockets that also accept IPv4.
func hasDualStack() bool {
	fd, err := unix.Socket(unix.AF_INET6, unix.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	only, err := unix.GetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY)
	return err == nil && only == 0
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

// defaultMaxConnections keeps accept from running out of descriptors: gnet closes all
// connections when accept fails, so the surplus must be closed before.
func defaultMaxConnections() int {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil || limit.Cur > 1<<20 {
		return 1 << 20
	}
	return max(int(limit.Cur)-256, 64)
}
