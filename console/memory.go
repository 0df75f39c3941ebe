package console

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/internal/app/httpapi"
	"github.com/wheelmq/wheelmq/internal/base/memory"
)

const (
	// maxHeaderBytes bounds the request line and the header of a request.
	maxHeaderBytes = 32 << 10
	// connectionCost is a goroutine, its buffers and a header, bytes.
	connectionCost = 64 << 10
	// idleTimeout keeps forgotten connections from using up the budget.
	idleTimeout = 2 * time.Minute
	// bodyFactor is how many times a handler holds a body: as it grows, as text and decoded.
	bodyFactor = 4
	// maxResponseCost bounds the guess of what a handler holds while it writes a long response in pieces, bytes.
	maxResponseCost = 8 << 20
)

type connKey struct{}

// connection is the fixed cost of a connection. Once the connection is served, only the serving goroutine changes the cost.
type connection struct {
	holding  *memory.Holding
	ofClient bool
}

// becomeClient moves the cost from the operators' share to that of clients, so that long polls cannot close the port to probes.
func (c *connection) becomeClient(budget *memory.Budget, addr net.Addr) (room bool) {
	if c.ofClient {
		return true
	}
	holding := budget.Holding(memory.Connections, addr, nil)
	if !holding.Add(connectionCost) {
		holding.Close()
		return false
	}
	c.holding.Close()
	c.holding, c.ofClient = holding, true
	return true
}

// keepWithin makes the server charge the budget for its connections, for request bodies and for responses.
func keepWithin(budget *memory.Budget, server *http.Server) {
	var fixed sync.Map // net.Conn → *connection
	server.MaxHeaderBytes, server.IdleTimeout = maxHeaderBytes, idleTimeout
	server.ConnContext = func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) }
	server.ConnState = func(c net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			holding := budget.Holding(memory.Operators, c.RemoteAddr(), nil)
			fixed.Store(c, &connection{holding: holding})
			if !holding.Add(connectionCost) {
				_ = c.Close()
			}
		case http.StateClosed, http.StateHijacked:
			if cost, ok := fixed.LoadAndDelete(c); ok {
				cost.(*connection).holding.Close()
			}
		}
	}
	next := server.Handler
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := r.Context().Value(connKey{}).(net.Conn)
		if cost, ok := fixed.Load(c); ok && forMessages(r) && !cost.(*connection).becomeClient(budget, c.RemoteAddr()) {
			w.Header().Set("Connection", "close")
			httpapi.Refuse(w, http.StatusTooManyRequests, "limit", fmt.Sprintf("%v has no room for another connection", budget))
			return
		}
		drop := func() { _ = c.Close() }
		reading, writing := budget.Holding(memory.Reading, c.RemoteAddr(), drop), budget.Holding(memory.Writing, c.RemoteAddr(), drop)
		defer reading.Close()
		defer writing.Close()
		metered := &meteredExchange{*r, meteredBody{r.Body, budget, reading}, meteredResponse{ResponseWriter: w, holding: writing}}
		if r.Body != http.NoBody {
			metered.request.Body = &metered.body
		}
		next.ServeHTTP(&metered.response, &metered.request)
	})
}

// meteredExchange makes one allocation of three.
type meteredExchange struct {
	request  http.Request
	body     meteredBody
	response meteredResponse
}

// meteredBody reads more slowly near the end of the budget, and fails beyond it.
type meteredBody struct {
	io.ReadCloser
	budget  *memory.Budget
	holding *memory.Holding
}

func (b *meteredBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if !b.holding.Await(bodyFactor * n) {
		return 0, fmt.Errorf("%v %w", b.budget, memory.ErrNoRoom)
	}
	return n, err
}

// meteredResponse charges the budget while a write waits for its client.
type meteredResponse struct {
	http.ResponseWriter
	holding *memory.Holding
	written int
}

func (w *meteredResponse) Write(p []byte) (int, error) {
	cost := len(p) + min(w.written, maxResponseCost)
	defer w.holding.Add(-cost)
	if !w.holding.Await(cost) {
		panic(http.ErrAbortHandler) // a response that is cut short must not look whole
	}
	w.written += len(p)
	return w.ResponseWriter.Write(p)
}

// Unwrap serves http.ResponseController.
func (w *meteredResponse) Unwrap() http.ResponseWriter { return w.ResponseWriter }
