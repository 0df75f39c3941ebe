package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// beginHandshake returns the client's end of a pipe, and the result of the server's handshake.
func beginHandshake(t *testing.T, s *slots, compute func()) (*tls.Conn, <-chan error) {
	client, server := net.Pipe()
	ctx, cancel := context.WithTimeout(t.Context(), handshakeTimeout)
	t.Cleanup(cancel)
	config := &tls.Config{SessionTicketsDisabled: true, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		compute()
		return selfSigned()
	}}
	result := make(chan error, 1)
	go func() {
		defer server.Close()
		_, err := s.secure(ctx, server, config)
		result <- err
	}()
	return tls.Client(client, &tls.Config{InsecureSkipVerify: true}), result
}

func TestSlots_BoundTheHandshakesThatCompute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, proceed := &slots{free: 2}, make(chan struct{})
		var computing atomic.Int64
		var clients sync.WaitGroup
		for range 5 {
			client, result := beginHandshake(t, s, func() {
				computing.Add(1)
				<-proceed
			})
			clients.Go(func() { assert.NoError(t, errors.Join(client.Handshake(), <-result)) })
		}
		synctest.Wait()
		assert.Equal(t, computing.Load(), 2)
		close(proceed)
		clients.Wait()
		assert.Equal(t, s.unused(), 2)
	})
}

// deafConn never reads what the server has sent.
type deafConn struct{ net.Conn }

func (deafConn) Read([]byte) (int, error) { return 0, io.EOF }

func TestSlots_AreNotHeldByStalledOrInvalidClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &slots{free: 1}
		for name, act := range map[string]func(net.Conn){
			"half a hello": func(c net.Conn) { require.Value(io.WriteString(c, hello))(t) },
			"no TLS":       func(c net.Conn) { require.Value(io.WriteString(c, "GET / HTTP/1.1"))(t) },
			"no reads":     func(c net.Conn) { require.Error(t, tls.Client(deafConn{c}, &tls.Config{ServerName: "a"}).Handshake()) },
		} {
			client, result := beginHandshake(t, s, func() {})
			act(client.NetConn())
			synctest.Wait()
			assert.Equal(t, s.unused(), 1, name)
			assert.Error(t, <-result, name)
		}
	})
}

func TestSlots_AWaitingHandshakeTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &slots{}
		client, result := beginHandshake(t, s, func() {})
		assert.Error(t, client.Handshake())
		assert.Error(t, <-result)
		assert.Equal(t, s.unused(), 0)
	})
}

func (s *slots) unused() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.free
}

// occupy starts a handshake that holds its slot until the returned function is called.
func occupy(t *testing.T, s *slots) (proceed func()) {
	wait := make(chan struct{})
	client, result := beginHandshake(t, s, func() { <-wait })
	done := make(chan error)
	go func() { done <- errors.Join(client.Handshake(), <-result) }()
	synctest.Wait()
	return func() {
		close(wait)
		assert.NoError(t, <-done)
	}
}

func TestSlots_ServeTheNewestClientFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &slots{free: 1}
		proceed := occupy(t, s)
		var order []int
		var clients sync.WaitGroup
		for i := range 3 {
			client, result := beginHandshake(t, s, func() { order = append(order, i) })
			clients.Go(func() { assert.NoError(t, errors.Join(client.Handshake(), <-result)) })
			synctest.Wait()
		}
		proceed()
		clients.Wait()
		assert.DeepEqual(t, order, []int{2, 1, 0})
	})
}

// heldConn delays every write after the client's hello until resume is closed.
type heldConn struct {
	net.Conn
	resume  chan struct{}
	greeted bool
}

func (c *heldConn) Write(b []byte) (int, error) {
	if c.greeted {
		<-c.resume
	}
	c.greeted = true
	return c.Conn.Write(b)
}

func TestSlots_FinishAStartedHandshakeFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, resume := &slots{free: 1}, make(chan struct{})
		var clients sync.WaitGroup
		first, finished := beginHandshake(t, s, func() {})
		started := tls.Client(&heldConn{Conn: first.NetConn(), resume: resume}, &tls.Config{InsecureSkipVerify: true})
		clients.Go(func() { assert.NoError(t, started.Handshake()) })
		synctest.Wait()
		proceed := occupy(t, s)
		arrive := func() {
			client, result := beginHandshake(t, s, func() {
				time.Sleep(time.Second)
				assert.Equal(t, len(finished), 1, "the started handshake has finished")
			})
			// This hello is short enough for one read, so the client queues only once.
			client = tls.Client(client.NetConn(), &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}})
			clients.Go(func() { assert.NoError(t, errors.Join(client.Handshake(), <-result)) })
			synctest.Wait()
		}
		arrive()
		close(resume)
		synctest.Wait()
		arrive()
		proceed()
		clients.Wait()
		assert.NoError(t, <-finished)
	})
}

// The client may have sent a one-way request with its last flight.
func TestSlots_FinishAStartedHandshakeOfAClientThatHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, resume := &slots{free: 1}, make(chan struct{})
		first, result := beginHandshake(t, s, func() {})
		client := tls.Client(&heldConn{Conn: first.NetConn(), resume: resume}, &tls.Config{InsecureSkipVerify: true})
		go func() { assert.NoError(t, errors.Join(client.Handshake(), first.NetConn().Close())) }()
		synctest.Wait()
		proceed := occupy(t, s)
		close(resume)
		synctest.Wait()
		proceed()
		assert.NoError(t, <-result)
	})
}

func TestSlots_DoNoWorkForAClientThatHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &slots{free: 1}
		proceed := occupy(t, s)
		client, result := beginHandshake(t, s, func() { t.Error("the server computed a handshake for a closed connection") })
		require.NoError(t, client.SetReadDeadline(time.Now().Add(3*time.Second)))
		require.Error(t, client.Handshake())
		const userCanceled = "\x15\x03\x03\x00\x02\x01\x5a" // Java sends an alert before it closes
		require.Value(io.WriteString(client.NetConn(), userCanceled))(t)
		require.NoError(t, client.NetConn().Close())
		synctest.Wait()
		assert.Equal(t, len(result), 1, "the connection is dropped before its turn")
		proceed()
		assert.ErrorIs(t, <-result, io.EOF)
		synctest.Wait()
		assert.Equal(t, s.unused(), 1)
	})
}
