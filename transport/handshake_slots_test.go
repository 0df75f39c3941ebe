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

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// beginHandshake returns the client's end of a pipe, and the result of the server's handshake.
func beginHandshake(t *testing.T, s slots, compute func()) (*tls.Conn, <-chan error) {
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
		s, proceed := make(slots, 2), make(chan struct{})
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
		assert.Equal(t, len(s), 0)
	})
}

// deafConn never reads what the server has sent.
type deafConn struct{ net.Conn }

func (deafConn) Read([]byte) (int, error) { return 0, io.EOF }

func TestSlots_AreNotHeldByStalledOrInvalidClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := make(slots, 1)
		for name, act := range map[string]func(net.Conn){
			"half a hello": func(c net.Conn) { require.Value(io.WriteString(c, hello))(t) },
			"no TLS":       func(c net.Conn) { require.Value(io.WriteString(c, "GET / HTTP/1.1"))(t) },
			"no reads":     func(c net.Conn) { require.Error(t, tls.Client(deafConn{c}, &tls.Config{ServerName: "a"}).Handshake()) },
		} {
			client, result := beginHandshake(t, s, func() {})
			act(client.NetConn())
			synctest.Wait()
			assert.Equal(t, len(s), 0, name)
			assert.Error(t, <-result, name)
		}
	})
}

func TestSlots_AWaitingHandshakeTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := make(slots, 1)
		s <- struct{}{}
		client, result := beginHandshake(t, s, func() {})
		assert.Error(t, client.Handshake())
		assert.Error(t, <-result)
		assert.Equal(t, len(s), 1)
	})
}
