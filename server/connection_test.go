package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestServe_ClientDoesNotRead_ClosedAtBound(t *testing.T) {
	t.Parallel()
	for _, code := range []int32{codeEcho, codeParts, codeWorker} {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			t.Parallel()
			var sent, released atomic.Int64
			var closed atomic.Bool
			s := start(t, Options{MaxOutbound: 1 << 20, OnClose: func(remoting.Conn) { closed.Store(true) }},
				testRoutes(func() { released.Add(1) }))
			c := dial(t, s)
			frame := request(code, 1, 0, make([]byte, 256<<10))
			for {
				if _, err := c.Write(frame); err != nil {
					break
				}
				sent.Add(1)
			}
			await.Until(t, "the end of the connection", closed.Load)
			require.AtLeast(t, sent.Load(), 3, "closed after this many frames, below the bound")
		})
	}
}

func TestConnections_FramesNeverMix(t *testing.T) {
	t.Parallel()
	s := start(t, Options{NumEventLoop: 2}, testRoutes(nil))
	const conns, frames = 50, 100
	var wg sync.WaitGroup
	for n := range conns {
		c := dial(t, s)
		wg.Go(func() {
			rnd := rand.New(rand.NewPCG(uint64(n), 1))
			codes := []int32{codeEcho, codeParts, codeWorker}
			go func() {
				for i := range int32(frames) {
					body := make([]byte, 20_000)
					for j := 0; j < len(body); j += 8 {
						binary.LittleEndian.PutUint64(body[j:], rnd.Uint64())
					}
					binary.BigEndian.PutUint32(body, uint32(n))
					binary.BigEndian.PutUint32(body[4:], crc32.ChecksumIEEE(body[8:]))
					if _, err := c.Write(request(codes[i%3], i, 0, body)); !assert.NoError(t, err, "write") {
						return
					}
				}
			}()
			seen := make(map[int32]bool)
			for range frames {
				got, err := c.receive()
				if !assert.NoError(t, err, "receive") {
					return
				}
				if len(got.Body) != 20_000 || binary.BigEndian.Uint32(got.Body) != uint32(n) ||
					binary.BigEndian.Uint32(got.Body[4:]) != crc32.ChecksumIEEE(got.Body[8:]) || seen[got.Opaque] {
					t.Errorf("connection %d: foreign or broken body at opaque %d", n, got.Opaque)
					return
				}
				seen[got.Opaque] = true
			}
		})
	}
	wg.Wait()
}

func TestConnection_EndsOnce_OnCloseTold(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*client){
		"FIN": func(c *client) { _ = c.Close() },
		"RST": func(c *client) {
			_ = c.Conn.(*net.TCPConn).SetLinger(0)
			_ = c.Close()
		},
		"half close": func(c *client) { _ = c.Conn.(*net.TCPConn).CloseWrite() },
		"malformed":  func(c *client) { c.send([]byte{0xff, 0xff, 0xff, 0xff}) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			routes, conns := passing(codeConn, connOf)
			closed := make(chan remoting.Conn, 2)
			// Far above the deadline of the wait below: only the end itself can tell.
			s := start(t, Options{IdleTimeout: time.Hour, OnClose: func(c remoting.Conn) { closed <- c }}, routes)
			c := dial(t, s)
			c.call(codeConn)
			opened := <-conns
			assert.Equal(t, opened.RemoteAddr().String(), c.LocalAddr().String(), "remote address")
			assert.Equal(t, opened.LocalAddr().String(), c.RemoteAddr().String(), "local address")
			end(c)
			await.Until(t, "OnClose", func() bool { return len(closed) > 0 })
			assert.True(t, <-closed == opened && opened.Closed(), "OnClose names the closed connection")
			var released bool
			err := opened.SendParts(nil, nil, func() { released = true })
			assert.True(t, errors.Is(err, ErrClosed) && released, "send after the end: %v, released %v", err, released)
			await.Until(t, "no connection is left", func() bool { return s.Connections() == 0 })
			assert.Equal(t, len(closed), 0, "OnClose twice")
		})
	}
}

func TestConnection_Idle_Closed(t *testing.T) {
	t.Parallel()
	s := start(t, Options{IdleTimeout: 80 * time.Millisecond}, testRoutes(nil))
	c := dial(t, s)
	// Who is kept waiting for that long is idle before its request or its answer is through.
	if _, err := c.Write(request(codeEcho, 1, 0, nil)); err == nil {
		_, _ = c.receive()
	}
	c.mustEnd()
}

func TestConnection_LocalAddr_IsTheOneReached(t *testing.T) {
	t.Parallel()
	routes := []remoting.Route{{Code: 1, Handler: func(ex *remoting.Exchange) error {
		ex.Reply.Remark = ex.Conn.LocalAddr().String()
		return nil
	}}}
	s := start(t, Options{Addr: ":0"}, routes)
	for _, ip := range []string{"127.0.0.1", "127.0.0.2"} {
		t.Run(ip, func(t *testing.T) {
			freeport.SkipUnlessLocal(t, ip)
			addr := fmt.Sprint(ip, ":", s.Addr().Port())
			assert.Equal(t, dialAt(t, addr).call(1).Remark, addr)
		})
	}
}

func TestConnection_CloseAfterSend_FrameArrives(t *testing.T) {
	t.Parallel()
	routes := []remoting.Route{{Code: 1, Class: remoting.Query, Handler: func(ex *remoting.Exchange) error {
		_ = ex.Conn.Send(request(40, 77, remoting.FlagOneway, nil))
		ex.Conn.Close("done")
		return nil
	}}}
	c := dial(t, start(t, Options{}, routes))
	require.Equal(t, c.call(1).Opaque, 77, "opaque")
	c.mustEnd()
}

func TestRest_NeedsASpareProcessor(t *testing.T) {
	t.Parallel()
	for loops, rests := range map[int]bool{testLoops: runtime.GOOS == "linux", runtime.GOMAXPROCS(0): false} {
		var r rest
		require.NoError(t, r.open(loops))
		assert.Equal(t, r.sockets != nil, rests, "one of %d loops rests", loops)
		require.NoError(t, r.close())
	}
}
