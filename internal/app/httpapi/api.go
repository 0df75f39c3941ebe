package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/auth/httpauth"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/store/backup"
)

// Prefix is the path prefix of the test API.
const Prefix = "/test/"

// Options configures an API.
type Options struct {
	Control Control
	// Token is the required bearer token. If empty, only local programs other than browsers are admitted.
	Token     string
	WireClock clock.Clock // real time, for waiting
	Log       logrus.FieldLogger
	// Backup, if set, adds the backup route to Operations.
	Backup func() (*backup.Snapshot, error)
}

// API serves every path below Prefix.
type API struct {
	prefix    string // Prefix, or OperationsPrefix
	control   Control
	cluster   *operations.Cluster // nil: only control
	guard     guard
	wireClock clock.Clock
	log       logrus.FieldLogger
	routes    []route
	mux       *http.ServeMux
}

// New returns the API of one server.
func New(opts Options) *API {
	a := newAPI(opts, Prefix, testGuard)
	a.serve(a.table())
	return a
}

func newAPI(opts Options, prefix string, whose guardTexts) *API {
	return &API{
		prefix: prefix, control: opts.Control, guard: newGuard(opts.Token, whose), wireClock: opts.WireClock, log: opts.Log, mux: http.NewServeMux(),
	}
}

// serve registers routes below the API's prefix. Their paths begin with Prefix.
func (a *API) serve(routes []route) {
	for _, r := range routes {
		r.path, r.example = a.prefixed(r.path), a.prefixed(r.example)
		pattern := r.method + " " + r.path
		if r.path == a.prefix {
			pattern += "{$}"
		}
		a.routes = append(a.routes, r)
		a.mux.HandleFunc(pattern, func(w http.ResponseWriter, req *http.Request) { a.run(w, req, r) })
	}
	a.mux.HandleFunc(a.prefix, func(w http.ResponseWriter, req *http.Request) {
		a.fail(w, req, unrouted(w, req, a.mux, a.prefix, a.prefix))
	})
}

// prefixed replaces Prefix in a path with the API's prefix.
func (a *API) prefixed(path string) string {
	if rest, ok := strings.CutPrefix(path, Prefix); ok {
		return a.prefix + rest
	}
	return path
}

// ServeHTTP serves one request. It recovers from a panic, logs it and responds with an error.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	defer func() {
		if p := recover(); p != nil {
			a.log.WithFields(logrus.Fields{"panic": p, "stack": string(debug.Stack())}).Error(a.guard.name + " panicked")
			a.fail(w, r, fmt.Errorf("httpapi: panic: %v", p))
		}
	}()
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	if err := a.guard.admit(r); err != nil {
		a.fail(w, r, err)
		return
	}
	a.mux.ServeHTTP(w, r)
}

// run serves a routed request.
func (a *API) run(w http.ResponseWriter, r *http.Request, to route) {
	query, err := parseQuery(r, a.parameters(to))
	if err != nil {
		a.fail(w, r, err)
		return
	}
	r.Body = http.MaxBytesReader(w, r.Body, bodyLimit)
	var turns operations.Turns
	if to.lists && a.cluster != nil {
		turns = a.cluster.Lists
	}
	endTurn, err := turns.Take(r.Context())
	if err != nil {
		a.fail(w, r, err)
		return
	}
	defer endTurn()
	got, err := a.cover(to, &request{Request: r, query: query, api: a, operator: a.control, responseHeader: w.Header()})
	if err != nil {
		a.fail(w, r, err)
		return
	}
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		a.log.WithFields(logrus.Fields{
			"method": r.Method, "path": r.URL.Path, "query": r.URL.RawQuery, "user": httpauth.Who(r),
		}).Info(a.guard.name)
	}
	a.respond(w, to.status, got, endTurn)
}

var methods = []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete}

// unrouted explains why no route below a prefix matches a request. index is the path that lists the routes.
func unrouted(w http.ResponseWriter, r *http.Request, mux *http.ServeMux, prefix, index string) error {
	var allowed []string
	for _, method := range methods {
		probe := r.Clone(r.Context())
		probe.Method = method
		if _, pattern := mux.Handler(probe); pattern != prefix {
			allowed = append(allowed, method)
		}
	}
	if len(allowed) == 0 {
		return &problem{http.StatusNotFound, "not-found", r.URL.Path + " does not exist: GET " + index + " lists what does"}
	}
	for _, method := range allowed {
		w.Header().Add("Allow", method)
	}
	return &problem{http.StatusMethodNotAllowed, "method", fmt.Sprintf("%s %s does not exist, want one of %v", r.Method, r.URL.Path, allowed)}
}

// Off returns the handler for Prefix while the API is disabled.
func Off() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		p := problem{http.StatusNotFound, "off", "the test API is off: start the server with --test-api, or Config.Test.API when it is embedded"}
		_ = p.write(w)
	})
}

// fail writes an error response.
func (a *API) fail(w http.ResponseWriter, r *http.Request, err error) {
	var p *problem
	if !errors.As(err, &p) {
		p = problemOf(err)
	}
	if p.status == http.StatusInternalServerError {
		a.log.WithError(err).WithField("path", r.URL.Path).Error(a.guard.name + " failed")
	}
	if err := p.write(w); err != nil {
		a.log.WithError(err).Debug("cannot write a response of " + a.guard.name)
	}
}
