package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/remoting"
)

// The exit codes that a Kind can have, besides 1.
const (
	ExitNotFound    = 3 // the topic, group or pending message does not exist
	ExitTooLate     = 4 // the message is already being delivered
	ExitRefused     = 5 // a server refused the request
	ExitUnreachable = 6 // no server answers
	ExitDown        = 9 // a part of the cluster does not serve
)

// A Kind says how routes, commands and the console report an error.
type Kind struct {
	Err error // what the errors of the kind wrap
	// Name and Cause are the members kind and cause of a route's answer. Clients know the names as a closed set, each with
	// one Status. So a new kind takes an existing Name and adds a Cause, as "refused" with "left-out".
	Name, Cause string
	// Status is that of a route. 408 means that real time ran out, and 409 that the server's state forbids the request.
	Status int
	Page   int    // the status of the console's page, which also chooses the title
	Exit   int    // the exit code of a command
	wire   string // the kind's name in the answer to an Operation, if the kind can travel
}

// In the table kinds, these errors stand for the types *admin.UnreachableError and *remoting.Error.
var errUnreachable, errOfBroker = errors.New("unreachable"), errors.New("a broker's refusal")

// kinds is in the order of precedence, since an error may wrap several others.
var kinds = []Kind{
	{admin.ErrAbsent, "stopping", "left-out", 503, 503, ExitDown, ""},
	{ErrLeftOut, "refused", "left-out", 409, 503, ExitDown, ""},
	{ErrIncompleteID, "invalid", "incomplete-id", 400, 400, 1, ""},
	{control.ErrInvalid, "invalid", "", 400, 400, ExitRefused, "invalid"},
	{control.ErrNotFound, "not-found", "", 404, 404, ExitNotFound, "not-found"},
	{errUnreachable, "refused", "unreachable", 409, 503, ExitUnreachable, ""},
	{control.ErrTooLate, "too-late", "", 409, 409, ExitTooLate, "too-late"},
	{control.ErrRefused, "refused", "", 409, 409, ExitRefused, "refused"},
	{errNotSuper, "forbidden", "", 403, 403, 1, ""},
	{fault.ErrInvalid, "invalid", "", 400, 400, 1, ""},
	{admin.ErrInUse, "invalid", "", 400, 400, 1, ""},
	{admin.ErrLiteStart, "invalid", "", 400, 400, 1, ""},
	{admin.ErrClosedLane, "refused", "", 409, 409, 1, ""},
	{control.ErrRealClock, "real-clock", "", 409, 409, 1, ""},
	{control.ErrNothingPending, "nothing-pending", "", 409, 409, 1, ""},
	{control.ErrLimit, "limit", "", 409, 409, 1, ""},
	{control.ErrBusy, "busy", "", 408, 409, 1, ""},
	{context.DeadlineExceeded, "busy", "", 408, 500, 1, "timeout"},
	{control.ErrDown, "stopping", "", 503, 503, 1, "down"},
	{context.Canceled, "stopping", "", 503, 500, 1, "down"},
	{errOfBroker, "internal", "", 500, 409, 1, ""},
}

// KindOf classifies an error.
func KindOf(err error) Kind {
	_, unreachable := errors.AsType[*admin.UnreachableError](err)
	_, ofBroker := errors.AsType[*remoting.Error](err)
	return firstKind(func(k Kind) bool {
		return errors.Is(err, k.Err) || (unreachable && k.Err == errUnreachable) || (ofBroker && k.Err == errOfBroker)
	})
}

// KindNamed returns the kind that a route has answered.
func KindNamed(name, cause string) Kind {
	return firstKind(func(k Kind) bool { return cmp.Or(k.Cause, k.Name) == cmp.Or(cause, name) })
}

func firstKind(matches func(Kind) bool) Kind {
	if i := slices.IndexFunc(kinds, matches); i >= 0 {
		return kinds[i]
	}
	return Kind{Name: "internal", Status: 500, Page: 500, Exit: 1}
}

// A worded error has the kind of another error, but not that error's text.
type worded struct {
	text string
	kind error
}

func (e *worded) Error() string { return e.text }
func (e *worded) Unwrap() error { return e.kind }

// Invalid returns an error about an input. The error wraps control.ErrInvalid.
func Invalid(format string, args ...any) error {
	return &worded{fmt.Sprintf(format, args...), control.ErrInvalid}
}
