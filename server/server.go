package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/panjf2000/gnet/v2"

	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/transport"
)

// connectionID is process-wide, so that one registry may hold connections of many servers.
var connectionID atomic.Uint64

// Server serves one port. Make it with New.
type Server struct {
	opts    Options
	metrics *metrics
	pools   [remoting.NumClasses]*pool
	calls   calls

	addr      netip.AddrPort
	loopGroup *gnet.Client  // the event loops, without a listener
	stop      chan struct{} // closed by end
	accepted  chan struct{} // closed when run has returned
	ended     chan struct{} // closed when the event loops have ended
	listening atomic.Bool

	tick     atomic.Int64 // counts OnTick
	stopping atomic.Bool
	tasks    atomic.Int32   // what the event loops must not sleep through; see rest
	loops    sync.Map       // gnet.EventLoop → *loop
	streams  sync.WaitGroup // the goroutines of TLS connections
	watcher  sync.WaitGroup // runs watchLoops
	probing  sync.Mutex     // keeps stop open during a probe

	mu       sync.Mutex // guards conns and listener
	listener net.Listener
	conns    map[*conn]struct{}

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
		opts:     opts,
		accepted: make(chan struct{}),
		stop:     make(chan struct{}),
		ended:    make(chan struct{}),
		conns:    make(map[*conn]struct{}),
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
	l, err := s.listen(s.opts.Addr)
	if err == nil {
		if err = s.startLoops(); err != nil {
			err = errors.Join(err, l.Close())
		}
	}
	if err != nil {
		s.listening.Store(false)
		close(s.ended)
		s.metrics.unregister(s.opts.Metrics)
		s.stopPools(context.Background())
		return fmt.Errorf("listen on %s: %w", s.opts.Addr, err)
	}
	s.addr = transport.AddrPort(l.Addr())
	go s.run(l)
	if s.opts.OnStall != nil {
		s.watcher.Go(s.watchLoops)
	}
	s.opts.Log.WithField("addr", s.addr.String()).Debug("listening")
	return nil
}

func (s *Server) startLoops() (err error) {
	s.loopGroup, err = gnet.NewClient(&engine{s: s},
		gnet.WithNumEventLoop(s.opts.NumEventLoop),
		gnet.WithTicker(true),
		gnet.WithLogger(engineLog{s.opts.Log}),
	)
	if err != nil {
		return err
	}
	return s.loopGroup.Start()
}

// Addr is the bound address; valid after Start.
func (s *Server) Addr() netip.AddrPort { return s.addr }

// Listening reports whether the port accepts connections. After a failure the server keeps trying to open it again.
func (s *Server) Listening() bool { return s.listening.Load() }

// Ended is closed when the listener has ended for good, by Close or Abort.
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
// waits for workers until ctx ends, for deferred replies up to AnswerLimit, and one more second for clients to close. No
// goroutine of the server outlives it. It is safe to call twice or without Start.
func (s *Server) Close(ctx context.Context) error {
	s.closeOnce.Do(func() { s.closeErr = s.close(ctx) })
	return s.closeErr
}

func (s *Server) close(ctx context.Context) error {
	if !s.addr.IsValid() {
		return nil
	}
	s.beginStop()
	err := s.stopPools(ctx)
	s.drain(ctx)
	s.end()
	s.metrics.unregister(s.opts.Metrics)
	return err
}

// beginStop closes the port: a refused connection fails a request at once, but an accepted one only at its timeout.
func (s *Server) beginStop() {
	s.stopping.Store(true)
	s.keepLoopsAwake() // for good
	s.mu.Lock()
	defer s.mu.Unlock()
	_ = s.listener.Close() // it may have failed
}

// Abort closes every connection at once. It waits for running requests and discards their replies.
func (s *Server) Abort() {
	s.closeOnce.Do(func() {
		if !s.addr.IsValid() {
			return
		}
		s.beginStop()
		s.end()
		s.closeErr = s.stopPools(context.Background())
		s.metrics.unregister(s.opts.Metrics)
	})
}

// end waits for the last accept, so that the loops know every connection when they close theirs.
func (s *Server) end() {
	s.probing.Lock()
	close(s.stop)
	s.probing.Unlock()
	<-s.accepted
	err := s.loopGroup.Stop()
	for _, l := range s.loops.Range {
		err = errors.Join(err, l.(*loop).rest.close())
	}
	if err != nil {
		s.opts.Log.WithError(err).Error("an event loop has failed")
	}
	close(s.ended)
	s.watcher.Wait()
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
