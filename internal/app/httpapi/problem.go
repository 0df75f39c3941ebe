package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/internal/app/operations"
)

// problem is an error with an HTTP status.
type problem struct {
	status int
	kind   string // for programs, the enum of Error in openapi.yaml
	text   string // for people
}

// Clients know the kinds as a closed set, so these appear as causes of a kind.
const (
	causeUnreachable  = "unreachable"
	causeLeftOut      = "left-out"
	causeIncompleteID = "incomplete-id"
)

var kindOfCause = map[string]string{causeUnreachable: "refused", causeLeftOut: "refused", causeIncompleteID: "invalid"}

// Error implements error.
func (p *problem) Error() string { return p.text }

func (p *problem) write(w http.ResponseWriter) error {
	members := map[string]string{"error": p.text, "kind": p.kind}
	if kind, isCause := kindOfCause[p.kind]; isCause {
		if p.status == http.StatusServiceUnavailable {
			kind = "stopping" // each kind has one status
		}
		members["kind"], members["cause"] = kind, p.kind
	}
	body, err := json.Marshal(members)
	if err != nil {
		return fmt.Errorf("httpapi: %w", err)
	}
	w.Header().Set("Content-Type", jsonType)
	w.WriteHeader(p.status)
	_, err = w.Write(append(body, '\n'))
	return err
}

func invalid(format string, args ...any) error {
	return &problem{http.StatusBadRequest, "invalid", fmt.Sprintf(format, args...)}
}

// timedOut returns the error for a wait that expired.
func timedOut(format string, args ...any) error {
	return &problem{http.StatusRequestTimeout, "timeout", fmt.Sprintf(format, args...)}
}

// statuses maps the errors of package control to HTTP. 408 means that real time ran out; 409 means that the server's
// state forbids the request, so a retry does not help.
var statuses = []struct {
	err    error
	status int
	kind   string
}{
	{operations.ErrIncompleteID, http.StatusBadRequest, causeIncompleteID},
	{control.ErrInvalid, http.StatusBadRequest, "invalid"},
	{fault.ErrInvalid, http.StatusBadRequest, "invalid"},
	{control.ErrNotFound, http.StatusNotFound, "not-found"},
	{control.ErrRealClock, http.StatusConflict, "real-clock"},
	{control.ErrNothingPending, http.StatusConflict, "nothing-pending"},
	{control.ErrTooLate, http.StatusConflict, "too-late"},
	{control.ErrRefused, http.StatusConflict, "refused"},
	{control.ErrLimit, http.StatusConflict, "limit"},
	{control.ErrBusy, http.StatusRequestTimeout, "busy"},
	{context.DeadlineExceeded, http.StatusRequestTimeout, "busy"},
	{control.ErrDown, http.StatusServiceUnavailable, "stopping"},
	{context.Canceled, http.StatusServiceUnavailable, "stopping"},
}

func problemOf(err error) *problem {
	if _, silent := errors.AsType[*admin.UnreachableError](err); silent {
		return &problem{http.StatusConflict, causeUnreachable, err.Error()}
	}
	if errors.Is(err, admin.ErrAbsent) {
		return &problem{http.StatusServiceUnavailable, causeLeftOut, err.Error()}
	}
	if errors.Is(err, operations.ErrLeftOut) {
		return &problem{http.StatusConflict, causeLeftOut, err.Error()}
	}
	for _, a := range statuses {
		if errors.Is(err, a.err) {
			return &problem{a.status, a.kind, err.Error()}
		}
	}
	return &problem{http.StatusInternalServerError, "internal", err.Error()}
}
