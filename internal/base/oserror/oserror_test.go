package oserror

import (
	"net"
	"syscall"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestIs_RecognizesAPortInUse(t *testing.T) {
	l := require.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer l.Close()
	_, err := net.Listen("tcp", l.Addr().String())
	assert.True(t, Is(err, syscall.EADDRINUSE) && !Is(err, syscall.ECONNREFUSED), "%v", err)
}

func TestIs_RecognizesARefusedConnection(t *testing.T) {
	l := require.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer l.Close()
	// The port of a client has no listener, and no other program can take it.
	client := require.Value(net.Dial("tcp", l.Addr().String()))(t)
	defer client.Close()
	_, err := net.Dial("tcp", client.LocalAddr().String())
	assert.True(t, Is(err, syscall.ECONNREFUSED), "%v", err)
}
