package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/wheelmq/wheelmq/internal/app/operations"
)

func invalid(format string, args ...any) error {
	return details(http.StatusBadRequest, "invalid", fmt.Sprintf(format, args...))
}

// timedOut returns the error for a wait that expired.
func timedOut(format string, args ...any) error {
	return details(http.StatusRequestTimeout, "timeout", fmt.Sprintf(format, args...))
}

// writeError answers a request with an error, and returns the status.
func writeError(w http.ResponseWriter, err error) (status int) {
	kind := operations.KindOf(err)
	if p, ok := errors.AsType[*problemDetails](err); ok {
		kind = operations.Kind{Status: p.Status, Name: p.Kind}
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
