package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"runtime/debug"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/store/backup"
)

// Prefix is the path prefix of the test API.
const Prefix = "/test/"

// OperationsPrefix is the path prefix under which operators inspect and change pending and parked messages on any
// server. Clock and fault routes exist only below Prefix.
const OperationsPrefix = "/admin/"

// Control is what package testapi demands of a server.
type Control interface{ operations.Control }

// extendedControl has the methods that a program's own Control may lack.
type extendedControl interface {
	Clear(context.Context) error
	AdvanceToNextWithin(context.Context, time.Duration) (control.Moved, error)
	AdvanceWithoutWaiting(context.Context, time.Duration) (control.Moved, error)
}

func (a *API) extended() (extendedControl, error) {
	if c, ok := a.control.(extendedControl); ok {
		return c, nil
	}
	return nil, fmt.Errorf("%w: this server's Control does not support the request", control.ErrRefused)
}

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
	a.register(slices.Concat(helpRoutes, clockRoutes, messageRoutes, actionRoutes(nil), createRoutes, faultRoutes, diagnosticRoutes, restartRoutes))
	return a
}

// Operations returns the operators' API below OperationsPrefix: the actions, the profiles and the backup. Its token grants
// nothing else. A nil cluster means only Options.Control.
func Operations(opts Options, cluster *operations.Cluster) *API {
	a := newAPI(opts, OperationsPrefix, operationsGuard)
	a.cluster = cluster
	routes := slices.Concat(helpRoutes, actionRoutes(cluster), profileRoutes)
	if opts.Backup != nil {
		routes = append(routes, backupRoute(opts.Backup))
	}
	a.register(routes)
	return a
}

func newAPI(opts Options, prefix string, whose guardTexts) *API {
	return &API{
		prefix: prefix, control: opts.Control, guard: newGuard(opts.Token, whose), wireClock: opts.WireClock, log: opts.Log, mux: http.NewServeMux(),
	}
}

// register serves routes below the API's prefix.
func (a *API) register(routes []route) {
	for _, to := range routes {
		to.path = a.prefix + to.Path()
		for _, p := range to.Parameters {
			if !p.InPath {
				to.params = append(to.params, p.Name)
			}
		}
		if a.cluster != nil && to.AsksCluster() {
			to.params = append(to.params, brokerParameter)
		}
		a.routes = append(a.routes, to)
		pattern := to.Method() + " " + a.prefix + cmp.Or(to.Path(), "{$}")
		a.mux.HandleFunc(pattern, func(w http.ResponseWriter, req *http.Request) { a.run(w, req, to) })
	}
	a.mux.HandleFunc(a.prefix, func(w http.ResponseWriter, req *http.Request) {
		a.fail(w, req, unrouted(w, req, a.mux, a.prefix, a.prefix))
	})
}

func (a *API) run(w http.ResponseWriter, req *http.Request, to route) {
	req.Body = http.MaxBytesReader(w, req.Body, bodyLimit)
	r := routed{request: request{Request: req, responseHeader: w.Header()}, API: a, to: to}
	respond, err := r.answer()
	if err != nil {
		a.fail(w, req, err)
		return
	}
	respond(w)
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
	servePath(a.mux, w, r)
}

var methods = []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete}

// unrouted explains why no route below a prefix matches a request. index is the path that lists the routes.
func unrouted(w http.ResponseWriter, r *http.Request, mux *http.ServeMux, prefix, index string) error {
	var allowed []string
	for _, method := range methods {
		if _, pattern := match(mux, method, pathParts(r.URL)); pattern != prefix {
			allowed = append(allowed, method)
		}
	}
	if len(allowed) == 0 {
		return details(http.StatusNotFound, "not-found", r.URL.Path+" does not exist: GET "+index+" lists the available routes; a / in a name is %2F")
	}
	for _, method := range allowed {
		w.Header().Add("Allow", method)
	}
	return details(http.StatusMethodNotAllowed, "method", fmt.Sprintf("%s %s does not exist, expected one of %v", r.Method, r.URL.Path, allowed))
}

// Off returns the handler for Prefix while the API is disabled.
func Off() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		const off = "the test API is disabled: start the server with --test-api, or Config.Test.API when it is embedded"
		writeError(w, details(http.StatusNotFound, "off", off))
	})
}

// fail writes an error response.
func (a *API) fail(w http.ResponseWriter, r *http.Request, err error) {
	if status := writeError(w, err); status == http.StatusInternalServerError {
		a.log.WithError(err).WithField("path", r.URL.Path).Error(a.guard.name + " failed")
	}
}
