package partition

import (
	"errors"
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// DropInput makes conn drop all packets that arrive, so that its peer gets no acknowledgements.
func DropInput(tb testing.TB, conn *net.TCPConn) {
	tb.Helper()
	socket, err := conn.SyscallConn()
	require.NoError(tb, err)
	dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	failed := socket.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
	})
	if errors.Is(err, unix.EPERM) {
		tb.Skip("this kernel lets only root attach a filter to a TCP socket")
	}
	require.NoError(tb, errors.Join(failed, err))
}
