package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/wheelmq/wheelmq/internal/app/operations"
)

// problem is an error with an HTTP status.
type problem struct {
	status int
	kind   string // for programs, the enum of Error in openapi.yaml
	text   string // for people
}

// Error implements error.
func (p *problem) Error() string { return p.text }

func invalid(format string, args ...any) error {
	return &problem{http.StatusBadRequest, "invalid", fmt.Sprintf(format, args...)}
}

// timedOut returns the error for a wait that expired.
func timedOut(format string, args ...any) error {
	return &problem{http.StatusRequestTimeout, "timeout", fmt.Sprintf(format, args...)}
}

// writeError answers a request with an error, and returns the status.
func writeError(w http.ResponseWriter, err error) (status int) {
	kind := operations.KindOf(err)
	if p, ok := errors.AsType[*problem](err); ok {
		kind = operations.Kind{Status: p.status, Name: p.kind}
	}
	members := map[string]string{"error": err.Error(), "kind": kind.Name}
	if kind.Cause != "" {
		members["cause"] = kind.Cause
	}
	w.Header().Set("Content-Type", jsonType)
	w.WriteHeader(kind.Status)
	_ = json.NewEncoder(w).Encode(members) // fails only if the client has left
	return kind.Status
}
