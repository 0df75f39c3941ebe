package web

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/console/gate"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/remoting"
)

var (
	errNoPage   = errors.New("no such page")
	errReadOnly = errors.New("no permission to change")
	errHidden   = errors.New("no permission to read messages")
)

// A problem is an error as a page shows it.
type problem struct {
	Status      int
	Title, Text string
	Continue    bool // the same link works if the visitor follows it from here
}

func (p *problem) Error() string { return p.Text }

func (r *request) invalid(text string, args ...any) error {
	return &problem{Status: http.StatusBadRequest, Title: r.T("Check the input"), Text: r.T(text, args...)}
}

// problems explains errors. One without a text shows its own.
var problems = []struct {
	err         error
	status      int
	title, text string
}{
	{gate.ErrForeign, http.StatusForbidden, "Another site sent you here",
		"The console shows and changes nothing at the request of other sites."},
	{gate.ErrNotLocal, http.StatusForbidden, "This console serves only its own machine",
		"Open it there as 127.0.0.1 or localhost, or start the server with --admin-token."},
	{gate.ErrToken, http.StatusUnauthorized, "Sign in", "Enter any user name, and the admin token as the password."},
	{gate.ErrPassword, http.StatusUnauthorized, "Sign in", "Enter the name and password of a user of this server."},
	{errReadOnly, http.StatusForbidden, "Not permitted", "This needs the token, or Update on the cluster."},
	{errHidden, http.StatusForbidden, "Not permitted", "To see messages, choose a topic on which you have Sub."},
	{errNoPage, http.StatusNotFound, "Not found", "The console has no such page."},
	{operations.ErrLeftOut, http.StatusServiceUnavailable, "Not possible now", ""},
	{admin.ErrAbsent, http.StatusServiceUnavailable, "Not possible now", ""},
	{control.ErrDown, http.StatusServiceUnavailable, "No broker", "This server is starting, or runs without a broker."},
	{control.ErrNotFound, http.StatusNotFound, "Not found", ""},
	{admin.ErrNotFound, http.StatusNotFound, "Not found", ""},
	{control.ErrInvalid, http.StatusBadRequest, "Check the input", ""},
	{fault.ErrInvalid, http.StatusBadRequest, "Check the input", ""},
	{admin.ErrInUse, http.StatusBadRequest, "Check the input", ""},
	{admin.ErrLiteStart, http.StatusBadRequest, "Check the input", ""},
	{admin.ErrClosedLane, http.StatusConflict, "Not possible now", ""},
	{control.ErrRefused, http.StatusConflict, "Not possible now", ""},
	{control.ErrTooLate, http.StatusConflict, "Not possible now", ""},
	{control.ErrRealClock, http.StatusConflict, "Not possible now", ""},
	{control.ErrNothingPending, http.StatusConflict, "Not possible now", ""},
	{control.ErrBusy, http.StatusConflict, "Not possible now", ""},
}

// report puts an error at the top of the page.
func (r *request) report(err error) {
	r.Problem = r.problemOf(err)
	r.Problem.Continue = errors.Is(err, gate.ErrForeign) && r.Shareable()
	switch {
	case r.Problem.Status == http.StatusUnauthorized:
		r.w.Header().Set("WWW-Authenticate", `Basic realm="WheelMQ", charset="UTF-8"`)
	case r.Problem.Status == http.StatusInternalServerError && r.ctx.Err() == nil:
		r.opts.Log.WithField("screen", r.Name).WithError(err).Error("console request failed")
	}
}

func (r *request) problemOf(err error) *problem {
	if p, ok := errors.AsType[*problem](err); ok {
		return p
	}
	for _, p := range problems {
		if errors.Is(err, p.err) {
			return &problem{Status: p.status, Title: r.T(p.title), Text: cmp.Or(r.T(p.text), r.Server(err.Error()))}
		}
	}
	if refusal, ok := errors.AsType[*auth.Refusal](err); ok {
		if refusal.Reason == auth.Unavailable {
			return r.problemOf(control.ErrDown)
		}
		return &problem{Status: http.StatusForbidden, Title: r.T("Not permitted"), Text: r.Server(err.Error())}
	}
	if _, ok := errors.AsType[*admin.UnreachableError](err); ok {
		return &problem{Status: http.StatusServiceUnavailable, Title: r.T("Not possible now"), Text: r.Server(err.Error())}
	}
	if _, ok := errors.AsType[*remoting.Error](err); ok {
		return &problem{Status: http.StatusConflict, Title: r.T("Not possible now"), Text: r.Server(err.Error())}
	}
	return &problem{Status: http.StatusInternalServerError, Title: r.T("The request failed"), Text: r.Server(err.Error())}
}
