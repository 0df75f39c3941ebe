package client

import (
	"net"
	"syscall"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/partition"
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
	partition.DropInput(t, server.(*net.TCPConn))

	_, err := c.Call(await.Deadline(t), remoting.RegisterBroker, nil, nil)
	assert.ErrorIs(t, err, syscall.ETIMEDOUT)
}
