package server

import (
	"errors"
	"net"
	"net/netip"

	"github.com/wheelmq/wheelmq/transport"
)

// enroll serves a new connection as a stream. On Windows, gnet reads each socket in a goroutine, which would compete with
// a TLS handshake or another protocol for the bytes. So it gets no connections, and only provides the idle ticks.
func (s *Server) enroll(socket net.Conn) {
	c := s.newStream(connectionID.Add(1), socket, transport.AddrPort(socket.RemoteAddr()), transport.AddrPort(socket.LocalAddr()))
	s.startStream(c, func() {
		preface, first, err := s.awaitPreface(c)
		if err != nil {
			_ = socket.Close() // nothing was written
			s.release(c, err)
			return
		}
		s.upgrade(c, preface, first)
	})
}

// awaitPreface is inspect for a stream. As on an event loop, a client may stay silent until the idle timeout.
func (s *Server) awaitPreface(c *conn) (preface transport.Preface, first []byte, err error) {
	chunk := make([]byte, 512)
	for {
		n, err := c.stream.socket.Read(chunk)
		if err != nil {
			return preface, nil, err
		}
		first = append(first, chunk[:n]...)
		preface, err = s.opts.Acceptor.Inspect(c.remote, first)
		if errors.Is(err, transport.ErrIncomplete) {
			continue
		}
		c.remote = preface.Client
		if err != nil {
			s.refuseConn(c, err)
		}
		return preface, first, err
	}
}

// Only the connections of an event loop use the following functions.

func write(int, []byte) (int, error)    { return 0, errors.ErrUnsupported }
func writev(int, [][]byte) (int, error) { return 0, errors.ErrUnsupported }
func closeWrite(int) error              { return errors.ErrUnsupported }
func isFull(int) bool                   { return false }
func localAddr(int) netip.AddrPort      { return netip.AddrPort{} }
func remoteAddr(int) netip.AddrPort     { return netip.AddrPort{} }
