package main

import (
	"errors"
	"fmt"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/control"
	controllers "github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/remoting"
)

// Exit codes besides 0 for success and 1 for any other error.
const (
	exitNotFound    = 3 // the topic, group or pending message does not exist
	exitTooLate     = 4 // the message is already being delivered
	exitRefused     = 5 // a server refused the request
	exitUnreachable = 6 // no server answers
	exitOverLimit   = 7 // the lag exceeds --limit
	exitDegraded    = 8 // the cluster serves, but something is wrong
	exitDown        = 9 // a part of the cluster does not serve
)

// Exit codes of the store commands, beside 0 for a sound store.
const (
	exitDamaged = 1
	exitNoStore = 2
)

// exitError is an error with an exit code of its own.
type exitError struct {
	code int
	err  error
}

// Error implements error.
func (e *exitError) Error() string { return e.err.Error() }

// Unwrap returns the cause.
func (e *exitError) Unwrap() error { return e.err }

// withExitCode attaches the matching exit code to err.
func withExitCode(err error) error {
	var (
		exit    *exitError
		gone    *admin.UnreachableError
		refusal *remoting.Error
	)
	switch {
	case err == nil || errors.As(err, &exit):
		return err
	case errors.Is(err, operations.ErrLeftOut) || errors.Is(err, admin.ErrAbsent):
		return &exitError{exitDown, err}
	case errors.Is(err, admin.ErrNotFound) || errors.Is(err, control.ErrNotFound):
		return &exitError{exitNotFound, err}
	case errors.Is(err, controllers.ErrNoLeader):
		return &exitError{exitUnreachable, err}
	case errors.As(err, &gone):
		return &exitError{exitUnreachable, fmt.Errorf("%w: run wheelmq doctor to find the cause", err)}
	case errors.As(err, &refusal) && refusal.Code == remoting.RequestCodeNotSupported:
		return &exitError{exitRefused, fmt.Errorf("%w: is it the port of a name server? Run wheelmq doctor", err)}
	case errors.As(err, &refusal) && auth.ParseRefusal(refusal.Remark) != nil:
		return &exitError{exitRefused, fmt.Errorf("%w (--access-key and --secret-key name the user)", err)}
	case errors.As(err, &refusal) || errors.Is(err, control.ErrRefused):
		return &exitError{exitRefused, err}
	}
	return err
}
