// Package access (internal to WheelMQ) assembles access control from the configuration: the Guard, its source of
// accounts, and the check for each port.
package access

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"google.golang.org/protobuf/proto"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/auth/grpcauth"
	"github.com/wheelmq/wheelmq/auth/httpauth"
	"github.com/wheelmq/wheelmq/auth/rules"
	"github.com/wheelmq/wheelmq/auth/users"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// Options configure a Control.
type Options struct {
	Config      *config.Config
	WireClock   clock.Clock
	Log         logrus.FieldLogger
	Differences *difference.Set
}

// Control is the access control of one instance. Under protection its checks refuse everybody until Load succeeds;
// without protection it installs none.
type Control struct {
	opts      Options
	settings  *settings
	guard     *auth.Guard
	checker   *rules.Checker
	directory atomic.Pointer[users.Directory]
}

// New validates the configuration and returns its Control.
func New(opts Options) (*Control, error) {
	s, err := parse(opts.Config.Auth)
	if err != nil {
		return nil, err
	}
	cluster := opts.Config.BrokerClusterName
	guard := auth.NewGuard(auth.Options{
		Cluster: cluster, Authorize: s.AuthorizationEnabled || s.plain(), PlainACL: s.plain(),
		WireClock: opts.WireClock, Log: opts.Log, Differences: opts.Differences,
	})
	return &Control{opts: opts, settings: s, guard: guard, checker: &rules.Checker{
		Guard: guard, Waivers: s.whitelist.Codes, ReplyTopic: cluster + "_REPLY_TOPIC", Differences: opts.Differences,
	}}, nil
}

// BrokerStep returns the check for the broker's ports, or nil.
func (c *Control) BrokerStep(topicAt rules.TopicAt) remoting.Step {
	if !c.settings.Protected() {
		return nil
	}
	return c.checker.Broker(topicAt)
}

// ForwardStep returns the check for the requests that a proxy passes on to brokers, or nil. A proxy cannot read stored
// messages, so it takes a request's word for their topic; a broker with access control checks that too.
func (c *Control) ForwardStep() remoting.Step {
	if !c.settings.Protected() {
		return nil
	}
	return func(ex *remoting.Exchange, route *remoting.Route) error {
		topic, _ := remoting.Target(&ex.Req)
		return c.checker.Broker(func(int64) (string, bool) { return string(topic), true })(ex, route)
	}
}

// NameServerStep returns the check for the name server's port, or nil.
func (c *Control) NameServerStep() remoting.Step {
	if !c.settings.Protected() {
		return nil
	}
	return c.checker.NameServer
}

// MayConsume reports whether the sender of a request may consume a topic.
func (c *Control) MayConsume(ex *remoting.Exchange, topic string) bool {
	return !c.settings.Protected() || c.checker.MayConsume(ex, topic)
}

// RequireGet refuses a request whose sender lacks Get on a topic.
func (c *Control) RequireGet(ex *remoting.Exchange, topic string) error {
	if !c.settings.Protected() {
		return nil
	}
	return c.checker.RequireGet(ex, topic)
}

// Sender returns the user behind a request that has passed the check. A proxy names the user of its client, which counts
// only if the proxy may do everything.
func (c *Control) Sender(ex *remoting.Exchange) []byte {
	signer, _ := ex.Req.Ext.Get(signature.FieldAccessKey)
	named, names := ex.Req.Ext.Get(signature.FieldOnBehalfOf)
	if names && (!c.settings.Protected() || remoting.IsOwnProxy(ex.Conn) || c.guard.Unrestricted(signer)) {
		return named
	}
	return signer
}

// UserAdmin returns the processor of the user and ACL requests.
func (c *Control) UserAdmin() users.Admin {
	return users.Admin{Directory: c.directory.Load, Identify: c.checker.Identify, Warning: c.warnOfInner, Log: c.opts.Log}
}

// Guard returns the guard of the users, or nil if the server checks none.
func (c *Control) Guard() *auth.Guard {
	if !c.settings.Protected() {
		return nil
	}
	return c.guard
}

// HTTPFilter returns the check for the HTTP port, or nil. tokens are the APIs' bearer tokens by path prefix.
func (c *Control) HTTPFilter(tokens map[string]string) func(http.Handler) http.Handler {
	if !c.settings.Protected() {
		return nil
	}
	return httpauth.Filter{Guard: c.guard, Open: c.settings.openPaths, Tokens: tokens}.Wrap
}

// GRPCCheck returns the check for each message on the gRPC port, or nil.
func (c *Control) GRPCCheck() func(context.Context, proto.Message) error {
	s := c.settings
	if !s.Protected() {
		return nil
	}
	window := time.Duration(s.GRPCSignatureWindow) * time.Millisecond
	return (&grpcauth.Checker{Guard: c.guard, Waivers: s.whitelist.Messages, Window: window, WireClock: c.opts.WireClock}).Check
}

// Sign returns d with this server's credentials, if it has any.
func (c *Control) Sign(d client.Dialer) client.Dialer {
	if inner := c.settings.inner; inner.Name != "" {
		d.AccessKey, d.Key = inner.Name, signature.NewKey(inner.Password)
	}
	return d
}

// ProxySigns reports whether the proxy signs its requests with the inner credentials. A proxy that does not check permissions
// would lend every client a super user, so that proxy signs only if told to.
func (c *Control) ProxySigns() bool {
	s := c.settings
	return s.inner.Name != "" && (s.AuthorizationEnabled || s.plain() || s.EnableACLRPCHookForClusterMode)
}
