package access

import (
	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// Require refuses a request whose sender lacks a permission that only the handler knows.
func (c *Control) Require(ex *remoting.Exchange, need auth.Need) error {
	if !c.checks(ex) {
		return nil
	}
	return c.checker.Require(ex, need)
}

// Restricted returns the client behind a request that has passed the check, or nil if that client may do everything.
// After the handler has returned, the result may still decide, but not refuse.
func (c *Control) Restricted(ex *remoting.Exchange) *auth.Caller {
	if !c.checks(ex) {
		return nil
	}
	caller := c.checker.Identify(ex)
	if user, named := ex.Req.Ext.Get(signature.FieldOnBehalfOf); named && (remoting.IsOwnProxy(ex.Conn) || caller.Unrestricted()) {
		caller = c.guard.Named(user)
	}
	if caller.Unrestricted() {
		return nil
	}
	return &caller
}

// WithHiddenTopics is Restricted for a client whom a Deny keeps from a topic. For others it verifies and allocates nothing.
func (c *Control) WithHiddenTopics(ex *remoting.Exchange) *auth.Caller {
	if claimed := c.guard.Named(c.Sender(ex)); !claimed.HasHiddenTopics() {
		return nil
	}
	return c.Restricted(ex)
}

// checks reports whether permissions apply to a request. The broker's own requests need none.
func (c *Control) checks(ex *remoting.Exchange) bool {
	return c.settings.Protected() && ex.Conn.ID() != remoting.LocalConnID
}
