package server

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"net"
	"runtime"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

const testLoops = 2

// gnet's worker pool is shared by the process and lives as long as it.
func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(testLoops + 2) // as in the binary, so that the loops rest
	goleak.VerifyTestMain(m,
		goleak.IgnoreAnyFunction("github.com/panjf2000/ants/v2.(*poolCommon).purgeStaleWorkers"),
		goleak.IgnoreAnyFunction("github.com/panjf2000/ants/v2.(*poolCommon).ticktock"),
	)
}

const (
	codeEcho    = 900 // inline: answers its body
	codeParts   = 901 // inline: answers its body in two parts
	codeWorker  = 902 // pull class: answers its body in two parts
	codePanic   = 904
	codeDefer   = 905
	codeDiscard = 906 // inline: answers nothing but a code
	codeConn    = 907 // inline: passes its connection to the test
	codeHold    = 908 // inline: passes its deferred reply to the test
)

var deadline = await.Patience

// testRoutes are handlers that echo. Bodies of inline requests die with the callback, so
// parts are copies.
func testRoutes(released func()) []remoting.Route {
	parts := func(ex *remoting.Exchange) error {
		body := append([]byte(nil), ex.Req.Body...)
		half := len(body) / 2
		ex.Reply.Parts = append(ex.Reply.Parts, body[:half], body[half:])
		ex.Reply.Release = released
		return nil
	}
	return []remoting.Route{
		{Code: codeEcho, Handler: func(ex *remoting.Exchange) error {
			ex.Reply.Body = ex.Req.Body
			return nil
		}},
		{Code: codeParts, Handler: parts},
		{Code: codeWorker, Class: remoting.Query, Handler: parts},
		{Code: codePanic, Handler: func(*remoting.Exchange) error { panic("handler") }},
		{Code: codeDefer, Handler: func(ex *remoting.Exchange) error {
			p := ex.Defer()
			go func() {
				p.Reply.Remark = "later"
				p.Send()
			}()
			return nil
		}},
		{Code: codeDiscard, Handler: func(*remoting.Exchange) error { return nil }},
	}
}

// passing returns the test routes and one that passes something of each request to the test.
func passing[T any](code int32, what func(*remoting.Exchange) T) ([]remoting.Route, <-chan T) {
	passed := make(chan T, 1)
	return append(testRoutes(nil), remoting.Route{Code: code, Handler: func(ex *remoting.Exchange) error {
		passed <- what(ex)
		return nil
	}}), passed
}

func connOf(ex *remoting.Exchange) remoting.Conn { return ex.Conn }

// start runs a server for a test and closes it at the end.
func start(t testing.TB, opts Options, routes []remoting.Route) *Server {
	t.Helper()
	if opts.Log == nil {
		opts.Log = testlog.Quiet()
	}
	opts.Addr = cmp.Or(opts.Addr, "127.0.0.1:0")
	opts.NumEventLoop = cmp.Or(opts.NumEventLoop, testLoops)
	opts.Router = remoting.NewRouter(routes, remoting.RouterOptions{Log: opts.Log})
	s := require.Value(New(opts))(t)
	require.NoError(t, s.Start())
	t.Cleanup(func() {
		ctx, cancel := await.Context()
		defer cancel()
		assert.NoError(t, s.Close(ctx), "close")
	})
	return s
}

type client struct {
	t testing.TB
	net.Conn
	in *bufio.Reader
}

func dial(t testing.TB, s *Server) *client { return dialAt(t, s.Addr().String()) }

func dialAt(t testing.TB, addr string) *client {
	t.Helper()
	raw := require.Value(net.Dial("tcp", addr))(t)
	t.Cleanup(func() { _ = raw.Close() })
	_ = raw.SetDeadline(time.Now().Add(deadline))
	return &client{t: t, Conn: raw, in: bufio.NewReaderSize(raw, 1<<16)}
}

func request(code, opaque, flag int32, body []byte) []byte {
	return remoting.AppendRequest(nil, code, opaque, flag, nil, body)
}

func (c *client) send(b []byte) {
	c.t.Helper()
	require.Value(c.Write(b))(c.t)
}

func (c *client) receive() (*remoting.Command, error) {
	head := make([]byte, 4)
	if _, err := io.ReadFull(c.in, head); err != nil {
		return nil, err
	}
	frame := append(head, make([]byte, binary.BigEndian.Uint32(head))...)
	if _, err := io.ReadFull(c.in, frame[4:]); err != nil {
		return nil, err
	}
	cmd := new(remoting.Command)
	return cmd, remoting.Decode(frame, cmd)
}

func (c *client) mustReceive() *remoting.Command {
	c.t.Helper()
	return require.Value(c.receive())(c.t)
}

// call sends a request without a body and returns the next frame.
func (c *client) call(code int32) *remoting.Command {
	c.t.Helper()
	c.send(request(code, 1, 0, nil))
	return c.mustReceive()
}

// mustEnd wants the server to close the connection without another frame.
func (c *client) mustEnd() {
	c.t.Helper()
	if cmd, err := c.receive(); err == nil {
		c.t.Fatalf("got a frame with code %d and opaque %d, want the end", cmd.Code, cmd.Opaque)
	} else if ne, ok := err.(net.Error); ok && ne.Timeout() {
		c.t.Fatal("the connection stays open, want the end")
	}
}
