package rig

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

type conn struct {
	remoting.Conn
	sent chan []byte
}

func (conn) ID() uint64                                          { return 1 }
func (conn) Closed() bool                                        { return false }
func (conn) RemoteAddr() netip.AddrPort                          { return Host }
func (c conn) SendParts(head []byte, _ [][]byte, _ func()) error { return c.Send(head) }

func (c conn) Send(frame []byte) error {
	c.sent <- frame
	return nil
}

// Exchange returns a client's request.
func Exchange(request remoting.Command) *remoting.Exchange {
	return &remoting.Exchange{Conn: conn{sent: make(chan []byte, 1)}, Req: request}
}

// serve returns the frame of a handler's reply.
func serve(handle remoting.Handler, request remoting.Command) []byte {
	ex := Exchange(request)
	if err := handle(ex); err != nil {
		ex.Reply.Fail(err)
	}
	if ex.Deferred() {
		return <-ex.Conn.(conn).sent
	}
	return remoting.AppendReplyHead(nil, request.Opaque, &ex.Reply)
}

// Ask returns a handler's reply as "code 0: remark body".
func Ask(t require.T, handle remoting.Handler, request remoting.Command) string {
	t.Helper()
	var reply remoting.Command
	require.NoError(t, remoting.Decode(serve(handle, request), &reply))
	return fmt.Sprintf("code %d: %s %s", reply.Code, reply.Remark, reply.Body)
}

// Listen serves a loopback port until the test ends.
func Listen(t *testing.T, handle remoting.Handler) (addr string) {
	listener := require.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
	Cleanup(t, func() { require.NoError(t, listener.Close()) })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go serveAll(conn, handle)
		}
	}()
	return listener.Addr().String()
}

func serveAll(conn net.Conn, handle remoting.Handler) {
	defer conn.Close()
	for size := make([]byte, 4); Err(io.ReadFull(conn, size)) == nil; {
		frame := slices.Concat(size, make([]byte, binary.BigEndian.Uint32(size)))
		var request remoting.Command
		if Err(io.ReadFull(conn, frame[4:])) == nil && remoting.Decode(frame, &request) == nil {
			_, _ = conn.Write(serve(handle, request)) // the next read fails too
		}
	}
}
