package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/panjf2000/gnet/v2"

	"github.com/wheelmq/wheelmq/internal/base/descriptors"
	"github.com/wheelmq/wheelmq/transport"
)

// streamBuffer is the size of a stream's reads and writes. It holds two TLS records.
const streamBuffer = 32 << 10

// stream is the socket of a TLS or an adopted connection, or of any connection on Windows. Two goroutines serve it: the
// reader takes the place of the event loop, and the writer sends the frames that other goroutines queue.
type stream struct {
	socket net.Conn
	wakeup chan struct{}
	ended  atomic.Bool // a stop has ended the output, so writes fail

	mu      sync.Mutex // keeps the frames of reader and writer apart
	secured net.Conn   // set by the handshake, before any write
}

// handOver moves a connection that began a TLS handshake or another protocol from the event loop to goroutines.
func (s *Server) handOver(plain *conn, preface transport.Preface, first []byte) error {
	fd, err := plain.raw.Dup()
	if err != nil {
		return fmt.Errorf("duplicate the socket: %w", err)
	}
	file := os.NewFile(uintptr(fd), "tls")
	defer file.Close()
	socket, err := net.FileConn(file)
	if err != nil {
		return fmt.Errorf("adopt the socket: %w", err)
	}
	if err := descriptors.AdmitConn(socket, s.opts.Urgent); err != nil {
		return errors.Join(err, socket.Close())
	}
	c := s.newStream(plain.id, socket, plain.remote, plain.local)
	if err := c.openHoldings(); err != nil {
		return errors.Join(err, socket.Close())
	}
	plain.closeHoldings()
	plain.raw.SetContext(nil) // gnet closes its own descriptor without a report
	plain.closeOutput()
	plain.dead.Store(true)
	s.mu.Lock()
	delete(s.conns, plain)
	s.conns[c] = struct{}{}
	s.mu.Unlock()
	first = slices.Clone(first)
	s.streams.Go(func() { s.upgrade(c, preface, first) })
	return nil
}

func (s *Server) newStream(id uint64, socket net.Conn, remote, local netip.AddrPort) *conn {
	c := &conn{
		id: id, server: s, remote: remote, local: local, loop: new(loop), started: true,
		stream: &stream{socket: socket, wakeup: make(chan struct{}, 1)},
	}
	c.touch()
	return c
}

func (s *Server) upgrade(c *conn, preface transport.Preface, first []byte) {
	secured, err := s.opts.Acceptor.Upgrade(context.Background(), c.stream.socket, preface, first)
	switch {
	case err == nil:
		s.serveStream(c, secured)
	case errors.Is(err, transport.ErrForwarded):
		s.forget(c, causeForwarded)
	default:
		s.refuseConn(c, err)
		_ = c.stream.socket.Close()
		s.release(c, err)
	}
}

// Adopt serves a connection that arrived on another protocol's port. It is a transport.Receiver.
func (s *Server) Adopt(socket, negotiated net.Conn) {
	remote, local := transport.AddrPort(negotiated.RemoteAddr()), transport.AddrPort(socket.LocalAddr())
	c := s.newStream(connectionID.Add(1), socket, remote, local)
	s.startStream(c, func() { s.serveStream(c, negotiated) }) // the other port has checked the descriptor
}

// startStream runs serve in a goroutine if the server admits the connection, and otherwise closes it.
func (s *Server) startStream(c *conn, serve func()) {
	// closeStreams takes the lock before it waits for the streams.
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.admit(c, nil) {
		_ = c.stream.socket.Close()
		return
	}
	s.streams.Go(serve)
}

// serveStream serves a connection until it ends, and releases it.
func (s *Server) serveStream(c *conn, secured net.Conn) {
	c.stream.secured = secured
	var writer sync.WaitGroup
	writer.Go(c.writeStream)
	err := s.readStream(c)
	c.close(causePeer, err.Error())
	writer.Wait()
	_ = c.stream.socket.Close()
	s.release(c, err)
}

// readStream serves requests until the connection ends.
func (s *Server) readStream(c *conn) error {
	data := make([]byte, streamBuffer)
	for !c.dead.Load() {
		n, err := c.stream.secured.Read(data)
		c.touch()
		c.Await(1)
		action := s.receive(c, data[:n])
		c.Await(-1)
		if action == gnet.Close {
			break
		}
		if err != nil {
			return err
		}
	}
	return ErrClosed
}

func (c *conn) writeStream() {
	var scratch loop
	for range c.stream.wakeup {
		last := c.dead.Load()
		c.Await(1)
		c.flush(&scratch)
		c.Await(-1)
		if last {
			return
		}
	}
}

// wake starts a flush. For a closing connection it also interrupts the reader and bounds the last writes.
func (st *stream) wake(closing bool) {
	if closing {
		// These fail only on a closed socket.
		_ = st.socket.SetReadDeadline(time.Now())
		_ = st.socket.SetWriteDeadline(time.Now().Add(drainLimit))
	}
	select {
	case st.wakeup <- struct{}{}:
	default:
	}
}

// write sends whole frames. It joins small slices, because each write makes a TLS record and a system call. It
// blocks while the client does not read, until the idle timeout or the outbound bound closes the connection.
func (st *stream) write(vector ...[]byte) (err error) {
	buf := buffers.Get().(*buffer)
	defer buffers.Put(buf)
	buf.b = slices.Grow(buf.b[:0], streamBuffer)
	// The slices may lie in a mapped file that was truncated from outside.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if fault := recover(); fault != nil {
			err = fmt.Errorf("read a reply: %v", fault)
		}
	}()
	st.mu.Lock()
	defer st.mu.Unlock()
	out, filled := buf.b[:streamBuffer], 0
	for _, b := range vector {
		for len(b) > 0 {
			n := copy(out[filled:], b)
			if b, filled = b[n:], filled+n; filled < len(out) {
				continue
			}
			if _, err := st.secured.Write(out); err != nil {
				return err
			}
			filled = 0
		}
	}
	_, err = st.secured.Write(out[:filled])
	return err
}

// writeSecured writes to a stream. A failure may leave half a frame behind, so it closes the socket at once.
func (c *conn) writeSecured(vector ...[]byte) {
	if err := c.stream.write(vector...); err != nil && !c.stream.ended.Load() {
		c.close(causePeer, err.Error())
		_ = c.stream.socket.Close()
	}
}

// closeStreams closes the TLS connections. The event loops have ended, so no new one can appear.
func (s *Server) closeStreams() {
	for _, c := range s.openConns() {
		if c.stream != nil {
			c.close(causeServer, "the server stops")
			_ = c.stream.socket.Close()
		}
	}
	s.streams.Wait()
}
