package server

import (
	"cmp"
	"fmt"
	"net"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/base/memory"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/transport"
)

// Pool bounds the workers of one class of requests.
type Pool struct {
	Workers int // goroutines; 0: 8
	Queue   int // requests that may wait for one; 0: 10,000
}

// Options of a Server. Zero values mean the defaults named at each field.
type Options struct {
	// Name tells the servers of one process apart in logs and metrics, e.g. "broker".
	Name string
	// Addr is host:port; an empty host is every address, port 0 any free port.
	Addr   string
	Router *remoting.Router
	// Acceptor handles TLS and PROXY headers; nil accepts neither.
	Acceptor *transport.Acceptor
	// OnClose is called once for each closed connection. The call may run on an event loop and must not block.
	OnClose func(remoting.Conn)
	// OnStall, if set, is called with true when an event loop has stood still for StallLimit, and with false when that ends.
	OnStall    func(stalled bool)
	StallLimit time.Duration // a minute

	// RefusedAtStop are further request codes that are answered with SERVICE_NOT_AVAILABLE (14) while the server stops.
	//
	// Deprecated: A route's Does says so; see remoting.Effect.RefusedAtStop.
	RefusedAtStop []int32

	IdleTimeout    time.Duration // without traffic in both directions; 120 s
	MaxFrame       int           // bytes, length word included; 16 777 216
	MaxOutbound    int           // bytes a client may leave unread; 64 MiB
	MaxConnections int           // beyond, new ones are closed at once; as many as the file limit allows
	NumEventLoop   int           // the number of CPUs
	// AnswerLimit returns how long a stop waits for deferred replies, before the second that clients get to read them.
	// It may be nil.
	AnswerLimit func() time.Duration
	// Urgent admits connections for a while after other ports have begun to refuse them for lack of descriptors.
	Urgent bool
	// Pools per class; the row of Inline is not used.
	Pools [remoting.NumClasses]Pool

	// Memory is the budget that the ports of a server share; nil: one of its own.
	Memory *memory.Budget

	// Observer, if set, is notified of every request.
	Observer remoting.Observer

	Log     logrus.FieldLogger
	Metrics prometheus.Registerer // nil for none

	longerDrain time.Duration // raises drainLimit in tests
}

const (
	defaultIdleTimeout = 120 * time.Second
	defaultMaxOutbound = 64 << 20
	defaultWorkers     = 8
	defaultQueue       = 10_000
)

func (o Options) withDefaults() (Options, error) {
	if o.Router == nil {
		return o, fmt.Errorf("server %s: no router", o.Name)
	}
	host, port, err := net.SplitHostPort(o.Addr)
	if err != nil {
		return o, fmt.Errorf("listen address %q: %w", o.Addr, err)
	}
	if host == "" {
		host = "0.0.0.0"
	}
	o.Addr, o.Name = net.JoinHostPort(host, port), cmp.Or(o.Name, "server")
	o.bound()
	if o.Log == nil {
		silent := logrus.New()
		silent.SetLevel(logrus.PanicLevel)
		o.Log = silent
	}
	o.Log = o.Log.WithField("server", o.Name)
	if o.Memory == nil {
		o.Memory = memory.New(memory.Detect(), o.Log)
	}
	if o.Acceptor == nil {
		o.Acceptor = &transport.Acceptor{Log: o.Log}
	}
	return o, nil
}

// bound fills in the default limits.
func (o *Options) bound() {
	if o.IdleTimeout <= 0 {
		o.IdleTimeout = defaultIdleTimeout
	}
	if o.MaxFrame <= 0 || o.MaxFrame > remoting.MaxFrameLength {
		o.MaxFrame = remoting.MaxFrameLength
	}
	if o.StallLimit <= 0 {
		o.StallLimit = time.Minute
	}
	if o.MaxOutbound <= 0 {
		o.MaxOutbound = defaultMaxOutbound
	}
	if o.NumEventLoop <= 0 {
		o.NumEventLoop = runtime.GOMAXPROCS(0)
	}
	for i := range o.Pools {
		if o.Pools[i].Workers <= 0 {
			o.Pools[i].Workers = defaultWorkers
		}
		if o.Pools[i].Queue <= 0 {
			o.Pools[i].Queue = defaultQueue
		}
	}
}
