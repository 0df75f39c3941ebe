package console

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/app/httpapi"
	"github.com/wheelmq/wheelmq/internal/base/memory"
	"github.com/wheelmq/wheelmq/internal/base/scrape"
	"github.com/wheelmq/wheelmq/transport"
)

// headerTimeout bounds the time to send a request header.
const headerTimeout = 10 * time.Second

// Options are what a Console needs.
type Options struct {
	Addr    string // host:port; port 0 takes a free one
	Health  Reporter
	Metrics prometheus.Gatherer
	Log     logrus.FieldLogger
	// Handlers serve more paths, by pattern of http.ServeMux. The context of their requests ends
	// when the Console begins to close.
	Handlers map[string]http.Handler
	// Acceptor, if set, handles TLS and PROXY headers.
	Acceptor *transport.Acceptor
	// RequireTLS refuses plaintext requests, except probes and metrics.
	RequireTLS bool
	// Filter, if set, wraps all paths but those of Pages and Messages.
	Filter func(http.Handler) http.Handler
	// Pages, if set, serves PagesPath, to which / redirects. It checks permissions itself.
	Pages http.Handler
	// Messages, if set, serves /api/v1/. It checks permissions itself.
	Messages http.Handler
	// Memory, if set, is the budget for connections, request bodies and responses.
	Memory *memory.Budget
}

// Console is the HTTP server.
type Console struct {
	opts     Options
	listener net.Listener // nil before Start
	server   *http.Server
	closing  context.CancelFunc
	done     chan struct{} // closed when the serving goroutine has ended
}

// New returns a Console that does not listen yet.
func New(opts Options) *Console {
	c := &Console{opts: opts, done: make(chan struct{})}
	mux := http.NewServeMux()
	c.probes(mux)
	mux.Handle("GET /metrics", scrape.Handler(opts.Metrics, opts.Log))
	for pattern, handler := range opts.Handlers {
		mux.Handle(pattern, handler)
	}
	ctx, cancel := context.WithCancel(context.Background())
	c.closing = cancel
	c.server = &http.Server{
		Handler: mux, ReadHeaderTimeout: headerTimeout, BaseContext: func(net.Listener) context.Context { return ctx },
	}
	if opts.Filter != nil {
		c.server.Handler = opts.Filter(c.server.Handler)
	}
	if opts.Pages != nil {
		c.server.Handler = withPages(opts.Pages, c.server.Handler)
	}
	if opts.Messages != nil {
		c.server.Handler = withMessages(opts.Messages, c.server.Handler)
	}
	if opts.RequireTLS {
		c.server.Handler = requireTLS(c.server.Handler)
	}
	if opts.Memory != nil {
		keepWithin(opts.Memory, c.server)
	}
	return c
}

// PagesPath is the path of the web console.
const PagesPath = "/console"

func withPages(pages, rest http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /{$}", http.RedirectHandler(PagesPath+"/", http.StatusFound))
	mux.Handle(PagesPath+"/", http.StripPrefix(PagesPath, pages))
	mux.Handle("/", rest)
	return mux
}

func forMessages(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, httpapi.MessagesPrefix) }

func withMessages(messages, rest http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if forMessages(r) {
			messages.ServeHTTP(w, r)
		} else {
			rest.ServeHTTP(w, r)
		}
	})
}

// plaintextPaths stay open without TLS, because probes and scrapers rarely have a client certificate.
var plaintextPaths = []string{"/health", "/actuator/health", "/ready", "/live", "/metrics"}

func requireTLS(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const reason = "tls.server.mode is enforcing: use HTTPS"
		switch {
		case r.TLS != nil || slices.Contains(plaintextPaths, r.URL.Path):
			next.ServeHTTP(w, r)
		case forMessages(r):
			httpapi.Refuse(w, http.StatusForbidden, "forbidden", reason)
		default:
			http.Error(w, `{"error":"`+reason+`","kind":"refused"}`, http.StatusForbidden)
		}
	})
}

// Start listens and serves. It may be repeated only after an error.
func (c *Console) Start() error {
	l, err := net.Listen("tcp", c.opts.Addr)
	if err != nil {
		return fmt.Errorf("console: %w", err)
	}
	if c.opts.Acceptor != nil {
		l = c.opts.Acceptor.Listener(l)
	}
	c.listener = l
	go func() {
		defer close(c.done)
		if err := c.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			c.opts.Log.WithError(err).Error("the HTTP server ended")
		}
	}()
	return nil
}

// Addr returns the listening address, or "" before Start.
func (c *Console) Addr() string {
	if c.listener == nil {
		return ""
	}
	return c.listener.Addr().String()
}

// Close stops the server. Running requests may finish until ctx ends.
func (c *Console) Close(ctx context.Context) error {
	c.closing()
	if c.listener == nil {
		return nil
	}
	err := c.server.Shutdown(ctx)
	if err != nil {
		err = errors.Join(fmt.Errorf("console: %w", err), c.server.Close())
	}
	<-c.done
	return err
}
