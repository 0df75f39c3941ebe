package server

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/panjf2000/gnet/v2"

	"github.com/wheelmq/wheelmq/remoting"
)

// connectionID is process-wide, so that one registry may hold connections of many servers.
var connectionID atomic.Uint64

// Server serves one port. Make it with New.
type Server struct {
	opts    Options
	metrics *metrics
	pools   [remoting.NumClasses]*pool
	calls   calls

	handle  gnet.Engine // set by OnBoot
	addr    netip.AddrPort
	booted  chan struct{} // closed by OnBoot
	ended   chan struct{} // closed when gnet has returned
	failure error         // of gnet, read after ended

	tick     atomic.Int64 // counts OnTick
	stopping atomic.Bool
	loops    sync.Map       // gnet.EventLoop → *loop
	streams  sync.WaitGroup // the goroutines of TLS connections

	mu    sync.Mutex // guards conns
	conns map[*conn]struct{}

	closeOnce sync.Once
	closeErr  error
}

// New checks the options; nothing listens before Start.
func New(opts Options) (*Server, error) {
	opts, err := opts.withDefaults()
	if err != nil {
		return nil, err
	}
	s := &Server{
		opts:   opts,
		booted: make(chan struct{}),
		ended:  make(chan struct{}),
		conns:  make(map[*conn]struct{}),
	}
	s.calls.waiting = make(map[callKey]chan *remoting.Command)
	return s, nil
}

// Start returns when the port is bound, or says why it cannot be.
func (s *Server) Start() error {
	for class := remoting.Query; class < remoting.NumClasses; class++ {
		s.pools[class] = newPool(s.opts.Pools[class], s.serveTask)
	}
	s.metrics = newMetrics(s.opts.Name, &s.pools)
	if err := s.metrics.register(s.opts.Metrics); err != nil {
		s.stopPools(context.Background())
		return err
	}
	go s.run()
	select {
	case <-s.booted:
		s.opts.Log.WithField("addr", s.addr.String()).Debug("listening")
		return nil
	case <-s.ended:
		s.metrics.unregister(s.opts.Metrics)
		s.stopPools(context.Background())
		return fmt.Errorf("listen on %s: %w", s.opts.Addr, s.failure)
	}
}

func (s *Server) run() {
	defer close(s.ended)
	e := &engine{s: s, addrs: []string{"tcp://" + withBothFamilies(s.opts.Addr)}}
	s.failure = gnet.Rotate(e, e.addrs,
		gnet.WithNumEventLoop(s.opts.NumEventLoop),
		gnet.WithReuseAddr(true),
		gnet.WithTicker(true),
		gnet.WithTCPNoDelay(gnet.TCPNoDelay),
		gnet.WithLogger(engineLog{s.opts.Log}),
	)
	e.s = nil
	if !s.stopping.Load() && s.addr.IsValid() {
		s.opts.Log.WithError(s.failure).WithField("addr", s.addr.String()).Error("the listener has ended")
	}
}

// Addr is the bound address; valid after Start.
func (s *Server) Addr() netip.AddrPort { return s.addr }

// Ended is closed when the listener has ended, by Close or by a failure.
func (s *Server) Ended() <-chan struct{} { return s.ended }

// Connections is the number of open connections.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

func (s *Server) openConns() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.conns))
}

// Close stops accepting requests, finishes the running ones, writes their replies and closes every connection. It
// waits for workers until ctx ends, and one second for slow clients and deferred replies. No goroutine of the server
// outlives it. It is safe to call twice or without Start.
func (s *Server) Close(ctx context.Context) error {
	s.closeOnce.Do(func() { s.closeErr = s.close(ctx) })
	return s.closeErr
}

func (s *Server) close(ctx context.Context) error {
	if !s.addr.IsValid() {
		return nil
	}
	s.stopping.Store(true)
	err := s.stopPools(ctx)
	s.drain(ctx)
	s.end()
	s.metrics.unregister(s.opts.Metrics)
	return err
}

// Abort closes every connection at once. It waits for running requests and discards their replies.
func (s *Server) Abort() {
	s.closeOnce.Do(func() {
		if !s.addr.IsValid() {
			return
		}
		s.stopping.Store(true)
		s.end()
		s.closeErr = s.stopPools(context.Background())
		s.metrics.unregister(s.opts.Metrics)
	})
}

// end stops gnet. It waits on ended because gnet's Stop polls only twice a second.
func (s *Server) end() {
	signalOnly, cancel := context.WithCancel(context.Background())
	cancel()
	_ = s.handle.Stop(signalOnly)
	<-s.ended
	s.closeStreams()
}

func (s *Server) stopPools(ctx context.Context) error {
	done := make(chan struct{})
	for _, p := range s.pools {
		if p != nil {
			p.stop()
		}
	}
	go func() {
		defer close(done)
		for _, p := range s.pools {
			if p != nil {
				p.wait()
			}
		}
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("server %s: requests still running: %w", s.opts.Name, ctx.Err())
	}
}
