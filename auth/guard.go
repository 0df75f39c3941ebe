package auth

import (
	"net/netip"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// Permissions decide the needs of one account.
type Permissions interface {
	Decide(need Need, from netip.Addr) Verdict
}

// An Account is a user as the Guard sees it.
type Account struct {
	Name            string
	Key             *signature.Key
	Super, Disabled bool
	Permissions     Permissions
	// Exempt reports the addresses from which the account's name is enough for everything (ACL 1.0). It may be nil.
	Exempt func(netip.Addr) bool
}

// Accounts is an immutable snapshot of all accounts.
type Accounts struct {
	ByName map[string]*Account
	// Exempt reports the addresses from which nothing is checked (ACL 1.0). It may be nil.
	Exempt func(netip.Addr) bool
}

// Options configure a Guard.
type Options struct {
	Cluster   string // brokerClusterName
	Authorize bool   // false: a verified caller may do everything
	PlainACL  bool   // refusals have the code and wording of ACL 1.0

	WireClock   clock.Clock
	Log         logrus.FieldLogger
	Differences *difference.Set
}

// A Guard checks callers against the current accounts. It is safe for concurrent use.
type Guard struct {
	opts     Options
	cluster  []byte
	accounts atomic.Pointer[Accounts]
	refusals *refusalLog
	// Clients with wrong credentials have a table of their own, so that they cannot crowd out the users.
	strangers, unpermitted refusedClients
}

// NewGuard returns a Guard that refuses everybody until it is given accounts.
func NewGuard(opts Options) *Guard {
	return &Guard{opts: opts, cluster: []byte(opts.Cluster), refusals: newRefusalLog(opts.Log, opts.WireClock)}
}

// SetAccounts replaces the accounts, with effect on the next request. Nil refuses everybody.
func (g *Guard) SetAccounts(accounts *Accounts) {
	g.strangers.reset()
	g.unpermitted.reset()
	g.accounts.Store(accounts)
	g.refusals.forget()
}

// HasAccounts reports whether accounts are in force.
func (g *Guard) HasAccounts() bool { return g.accounts.Load() != nil }

// Unrestricted reports whether a user has every permission. It verifies nothing.
func (g *Guard) Unrestricted(user []byte) bool {
	c := g.Named(user)
	return c.Unrestricted()
}

// Named returns a user as a caller from an unknown address. It verifies nothing.
func (g *Guard) Named(user []byte) Caller {
	c := Caller{guard: g, failure: UnknownUser}
	if accounts := g.accounts.Load(); accounts != nil {
		c.account = accounts.ByName[string(user)]
	}
	return c
}

// Collector returns the Guard's metrics.
func (g *Guard) Collector() prometheus.Collector { return g.refusals.counts }

// OnCluster returns the need for this server's cluster.
func (g *Guard) OnCluster(actions Actions) Need {
	return Need{Type: Cluster, Name: g.cluster, Actions: actions}
}

// A Claim is what a request says about its sender.
type Claim struct {
	AccessKey []byte
	From      netip.Addr
	Request   string // the request's name, for the log
	Code      int32  // its remoting code, if it has one
	// NeedsProof disables the white addresses of ACL 1.0, which apply to RocketMQ's protocols only.
	NeedsProof bool
	// Relayed marks the client for which a server has made the request.
	Relayed bool
}

// Identify returns the caller behind a claim. proves must report whether the request was made with the given key.
// If the claim fails, the Caller has no permissions and its Authenticate method returns the reason.
func (g *Guard) Identify(claim Claim, proves func(*signature.Key) bool) Caller {
	claim.From = canonical(claim.From)
	c := Caller{guard: g, claim: claim}
	accounts := g.accounts.Load()
	if accounts == nil {
		c.failure = Unavailable
		return c
	}
	exempt := func(covers func(netip.Addr) bool) bool {
		return covers != nil && !claim.NeedsProof && covers(claim.From)
	}
	switch account := accounts.ByName[string(claim.AccessKey)]; {
	case exempt(accounts.Exempt), account != nil && exempt(account.Exempt):
		c.exempt = true
	case len(claim.AccessKey) == 0:
		c.failure = Unsigned
	case account == nil:
		c.failure = UnknownUser
	case account.Disabled:
		c.failure = DisabledUser
	case !proves(account.Key):
		c.failure = WrongSignature
	default:
		c.account = account
	}
	return c
}
