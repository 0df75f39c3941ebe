package server

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"testing"
	"time"
	"weak"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/transport"
)

func TestStart_PortTaken_ErrorNamesIt(t *testing.T) {
	t.Parallel()
	first := start(t, Options{}, nil)
	second := require.Value(New(Options{Addr: first.Addr().String(), Router: first.opts.Router}))(t)
	require.ErrorContains(t, second.Start(), first.Addr().String())
	require.NoError(t, second.Close(context.Background()), "close")
}

// beginClose returns when the server is stopping. The channel gets the result of Close.
func beginClose(t *testing.T, s *Server) <-chan error {
	t.Helper()
	closed := await.Go(func() error { return s.Close(context.Background()) })
	await.Until(t, "the server is stopping", s.stopping.Load)
	return closed
}

func TestClose_FinishesRunningRequests(t *testing.T) {
	t.Parallel()
	block, running := make(chan struct{}), make(chan struct{})
	routes := []remoting.Route{{Code: 1, Class: remoting.Admin, Handler: func(ex *remoting.Exchange) error {
		close(running)
		<-block
		ex.Reply.Body = make([]byte, 4<<20)
		return nil
	}}}
	registry := prometheus.NewRegistry()
	s := start(t, Options{Metrics: registry, longerDrain: deadline}, routes)
	c := dial(t, s)
	c.send(request(1, 9, 0, nil))
	<-running
	closed := beginClose(t, s)
	close(block)
	got := c.mustReceive()
	require.True(t, got.Opaque == 9 && len(got.Body) == 4<<20, "opaque %d, body of %d bytes", got.Opaque, len(got.Body))
	c.mustEnd()
	require.NoError(t, errors.Join(c.Conn.Close(), <-closed))
	assert.Len(t, require.Value(registry.Gather())(t), 0, "metrics are left")
}

// TestClose_AnswersWhatIsDeferred: an answer that a handler sends later is waited for, and meanwhile
// only what is listed is refused; the rest gets no answer.
func TestClose_AnswersWhatIsDeferred(t *testing.T) {
	t.Parallel()
	routes, pending := passing(codeHold, (*remoting.Exchange).Defer)
	s := start(t, Options{RefusedAtStop: []int32{codeParts}, longerDrain: deadline}, routes)
	c := dial(t, s)
	c.send(request(codeHold, 9, 0, nil))
	later := <-pending
	closed := beginClose(t, s)
	c.send(append(append(request(codeEcho, 10, 0, nil), request(codeParts, 11, remoting.FlagOneway, nil)...), request(codeParts, 12, 0, nil)...))
	c.mustRefuse(12, remoting.ServiceNotAvailable, stoppingRemark)
	later.Send()
	got := c.mustReceive()
	assert.True(t, got.Opaque == 9 && got.Code == remoting.Success, "opaque %d, code %d; want 9, 0", got.Opaque, got.Code)
	c.mustEnd()
	require.NoError(t, errors.Join(c.Conn.Close(), <-closed))
}

func TestClose_WaitsForASlowDeferredReplyUpToTheAnswerLimit(t *testing.T) {
	t.Parallel()
	routes, pending := passing(codeHold, (*remoting.Exchange).Defer)
	s := start(t, Options{AnswerLimit: func() time.Duration { return time.Hour }}, routes)
	c := dial(t, s)
	c.send(request(codeHold, 9, 0, nil))
	later := <-pending
	closed := beginClose(t, s)
	time.Sleep(drainLimit + drainLimit/2)
	later.Send()
	assert.Equal(t, c.mustReceive().Opaque, 9, "opaque")
	c.mustEnd()
	require.NoError(t, <-closed) // although the client stays
}

// The handler has begun before the stop and defers its reply after it.
func TestClose_AnswersWhatARunningHandlerDefers(t *testing.T) {
	t.Parallel()
	running, resume := make(chan struct{}), make(chan struct{})
	routes := append(testRoutes(nil), remoting.Route{Code: 1, Handler: func(ex *remoting.Exchange) error {
		close(running)
		<-resume
		time.AfterFunc(20*time.Millisecond, ex.Defer().Send)
		return nil
	}})
	s := start(t, Options{longerDrain: deadline}, routes)
	c := dial(t, s)
	c.send(request(1, 9, 0, nil))
	<-running
	closed := beginClose(t, s)
	time.Sleep(20 * time.Millisecond) // lets the stop ask the loop
	close(resume)
	assert.Equal(t, c.mustReceive().Opaque, 9, "opaque")
	c.mustEnd()
	require.NoError(t, errors.Join(c.Conn.Close(), <-closed))
}

// The replies have left before the stop. A reset would make the Go client drop those that it has not read.
func TestClose_ResetsNoClient(t *testing.T) {
	t.Parallel()
	s, _ := startTLS(t, transport.Permissive, Options{RefusedAtStop: []int32{codeEcho}, IdleTimeout: time.Hour, longerDrain: deadline})
	clients := []*client{dial(t, s), dial(t, s).secured()}
	for _, c := range clients {
		c.call(codeEcho)
	}
	closed := beginClose(t, s)
	await.Until(t, "the port is closed", func() bool { return !s.Listening() })
	for _, c := range clients {
		c.mustEnd()
		for range 100 { // more than the sockets hold
			c.send(request(codeEcho, 2, 0, make([]byte, 128<<10)))
		}
		require.NoError(t, c.Close())
	}
	require.NoError(t, <-closed)
}

func TestClose_WaitsForNoSilentClient(t *testing.T) {
	t.Parallel()
	s := start(t, Options{IdleTimeout: time.Hour, longerDrain: time.Hour}, testRoutes(nil))
	dial(t, s).call(codeEcho)
	s.tick.Add(recentTicks + 1)
	require.NoError(t, await.Receive(t, "the stop", beginClose(t, s)))
}

// TestGone has a client send requests that wait for the worker, and leave: what it sent oneway is done, as
// the real broker does, what it wanted an answer to is not.
func TestGone(t *testing.T) {
	t.Parallel()
	const code, last = 1, 9
	block, served := make(chan struct{}), make(chan int32, 10)
	opts := Options{}
	opts.Pools[remoting.Admin] = Pool{Workers: 1, Queue: 10}
	s := start(t, opts, []remoting.Route{{Code: code, Class: remoting.Admin, Handler: func(ex *remoting.Exchange) error {
		served <- ex.Req.Opaque
		<-block
		return nil
	}}})
	c := dial(t, s)
	c.send(request(code, 1, 0, nil))
	require.Equal(t, <-served, 1, "the request that is served first")
	c.send(append(request(code, 2, 0, nil), request(code, 3, remoting.FlagOneway, nil)...))
	await.Until(t, "both wait", func() bool { return s.Queue(remoting.Admin).Size == 2 })
	require.NoError(t, c.Close())
	await.Until(t, "the client has gone", func() bool { return s.Connections() == 0 })
	dial(t, s).send(request(code, last, 0, nil))
	close(block)
	var got []int32
	for !slices.Contains(got, last) {
		got = append(got, <-served)
	}
	assert.EqualSlices(t, got, []int32{3, last}, "served")
}

// A process of many tests starts many servers, each on a port of its own.
func TestServer_IsFreedAfterClose(t *testing.T) {
	closed := lists.Of(3, func(int) weak.Pointer[Server] { return usedServer(t) })
	for _, s := range closed {
		await.Until(t, "a closed server is freed", func() bool {
			runtime.GC()
			return s.Value() == nil
		})
	}
}

func usedServer(t *testing.T) weak.Pointer[Server] {
	t.Helper()
	router := remoting.NewRouter(testRoutes(nil), remoting.RouterOptions{Log: testlog.Quiet()})
	s := require.Value(New(Options{Addr: freeport.Addr(t), Router: router, Log: testlog.Quiet()}))(t)
	require.NoError(t, s.Start())
	c := dial(t, s)
	c.send(request(codeWorker, 1, 0, []byte("body")))
	c.mustReceive()
	require.NoError(t, s.Close(context.Background()))
	return weak.Make(s)
}
