package fault_test

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

// rig is a router under rules that answers sends and pulls, and defers the answer of a pull.
type rig struct {
	t       *testing.T
	wire    *clock.Virtual
	rules   *fault.Rules
	router  *remoting.Router
	conn    wire
	pending *remoting.Pending
	served  atomic.Int64 // requests that were executed
	code    int32        // what sends are answered with
}

// wire is a connection that hands on what is sent.
type wire struct {
	mu     sync.Mutex // guards closed
	closed string
	frames chan []byte
}

func (*wire) ID() uint64                 { return 1 }
func (*wire) RemoteAddr() netip.AddrPort { return netip.AddrPort{} }
func (*wire) LocalAddr() netip.AddrPort  { return netip.AddrPort{} }
func (c *wire) Closed() bool             { return c.reason() != "" }

func (c *wire) reason() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closed
}

func (c *wire) Close(reason string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = reason
}

func (c *wire) Send(frame []byte) error {
	c.frames <- frame
	return nil
}

func (c *wire) SendParts(head []byte, _ [][]byte, _ func()) error { return c.Send(head) }

func newRig(t *testing.T) *rig {
	t.Helper()
	r := &rig{t: t, wire: clock.NewVirtual(1_000_000), conn: wire{frames: make(chan []byte, 100)}}
	r.rules = fault.New(fault.Options{Wire: r.wire, Log: testlog.Quiet()})
	t.Cleanup(func() { _ = r.rules.Close() })
	send := func(ex *remoting.Exchange) error {
		r.served.Add(1)
		ex.Reply.Code = r.code
		return nil
	}
	r.router = remoting.NewRouter([]remoting.Route{
		{Code: remoting.SendMessage, Handler: send}, {Code: remoting.SendMessageV2, Handler: send}, {Code: remoting.SendBatchMessage, Handler: send},
		{Code: remoting.HeartBeat, Handler: send},
		{Code: remoting.PullMessage, Handler: func(ex *remoting.Exchange) error {
			r.served.Add(1)
			r.pending = ex.Defer()
			return nil
		}},
	}, remoting.RouterOptions{Before: []remoting.Step{r.rules.Before}, Log: testlog.Quiet()})
	return r
}

func parallelRig(t *testing.T) *rig {
	t.Parallel()
	return newRig(t)
}

func (r *rig) add(rule fault.Rule) *fault.Fault {
	r.t.Helper()
	return require.Value(r.rules.Add(rule))(r.t)
}

// serve is one request; the answer is in the exchange unless it is Deferred.
func (r *rig) serve(code int32, topic, group string) *remoting.Exchange {
	ex := new(remoting.Exchange)
	ex.Begin(&r.conn)
	ex.Req.Code, ex.Req.Opaque = code, 7
	switch code {
	case remoting.SendMessageV2, remoting.SendBatchMessage:
		ex.Req.Ext.Set("a", group)
		ex.Req.Ext.Set("b", topic)
	case remoting.HeartBeat:
	default:
		ex.Req.Ext.Set("consumerGroup", group)
		ex.Req.Ext.Set("topic", topic)
		ex.Req.Ext.Set("queueOffset", "41")
	}
	r.router.Serve(ex)
	return ex
}

func (r *rig) frame() *remoting.Command {
	r.t.Helper()
	cmd := new(remoting.Command)
	require.NoError(r.t, remoting.Decode(await.Receive(r.t, "an answer", r.conn.frames), cmd))
	return cmd
}

func (r *rig) noFrame() {
	r.t.Helper()
	require.Equal(r.t, len(r.conn.frames), 0, "answers")
}
