package client

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestCall_GivesUpAConnectionWhosePacketsAreLost(t *testing.T) {
	t.Parallel()
	l := require.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer l.Close()
	c := require.Value(Dial(t.Context(), l.Addr().String()))(t)
	defer c.Close()
	server := require.Value(l.Accept())(t)
	defer server.Close()
	socket, err := server.(*net.TCPConn).SyscallConn()
	require.NoError(t, err)
	dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	failed := socket.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
	})
	if errors.Is(err, unix.EPERM) {
		t.Skip("this kernel lets only root attach a filter to a TCP socket")
	}
	require.NoError(t, errors.Join(failed, err))

	_, err = c.Call(await.Deadline(t), remoting.RegisterBroker, nil, nil)
	assert.ErrorIs(t, err, syscall.ETIMEDOUT)
}
