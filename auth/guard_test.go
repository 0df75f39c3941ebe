package auth_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

func guard(r *rig.Rig) *auth.Guard {
	entry := func(text string, allow bool, sources ...string) auth.Entry {
		resource, _ := auth.ParseResource(text)
		return auth.Entry{Resource: resource, Actions: []auth.Actions{auth.All}, Allow: allow, SourceIPs: sources}
	}
	account := func(entries ...auth.Entry) *auth.Account {
		return &auth.Account{Key: signature.NewKey("p"), Permissions: rig.Made(auth.Compile([]auth.Policy{{Default: true, Entries: entries}}))}
	}
	g := auth.NewGuard(auth.Options{Authorize: true, WireClock: r.Clock, Log: r.Log, Differences: r.Differences})
	g.SetAccounts(&auth.Accounts{ByName: map[string]*auth.Account{
		"ann":   account(entry("Topic:*", true), entry("Topic:R*", false), entry("Topic:near", false, "::1"), entry("Group:G", true, "::1")),
		"bob":   account(entry("Topic:*", false)),
		"off":   {Key: signature.NewKey("p"), Super: true, Disabled: true},
		"white": {Key: signature.NewKey("p"), Exempt: netip.Addr.IsLoopback},
	}})
	return g
}

func TestIdentify_AFailedClaimHasNoPermissionEvenUnderAWaiver(t *testing.T) {
	r := rig.New(t)
	g := guard(r)
	for _, c := range []struct{ user, password, want string }{
		{"", "p", "cannot be null"}, {"Ann", "p", "not found"}, {"off", "p", "disabled"}, {"ann", "", "signature"}, {"white", "", "signature"},
		{strings.Repeat("n", 256), "", `:n{255}\.\.\. `},
	} {
		claim := auth.Claim{AccessKey: []byte(c.user), From: rig.Host.Addr(), NeedsProof: true}
		caller := g.Identify(claim, func(key *signature.Key) bool { return key.Is(c.password) })
		r.Says(rig.Err(caller.Admit(auth.WaiveAuthorization)), c.want)
		r.Is(rig.Made(caller.Admit(auth.WaiveAuthentication)), true)
		r.Says(caller.Require(auth.OnTopic([]byte(message.TopicTrace), auth.Pub)), c.want)
	}
	g.SetAccounts(nil)
	caller := g.Identify(auth.Claim{AccessKey: []byte("ann")}, nil)
	r.Says(caller.Authenticate(), "not loaded")
}

// The callers' address is unknown, so it may be one that is denied and is none that is allowed.
func TestCaller_OnlyADenyByNameHidesMessagesAndStopsTraces(t *testing.T) {
	g := guard(rig.New(t))
	for _, c := range []struct {
		user, topic   string
		sends, hidden bool
	}{
		{"ann", "T", true, false}, {"ann", "R", false, true}, {"ann", "%LMQ%$R$a", false, true}, {"ann", "near", false, true},
		{"ann", "%RETRY%G", false, false}, {"ann", message.TopicTrace, false, true},
		{"ann", message.TopicTimer, true, true}, {"ann", message.TopicDedup, true, true},
		{"bob", "T", false, false}, {"bob", message.TopicTimer, false, false}, {"bob", message.TopicTrace, true, false},
	} {
		caller, name := g.Named([]byte(c.user)), []byte(c.topic)
		assert.Equal(t, caller.May(auth.OnTopic(name, auth.Pub)), c.sends, c)
		assert.Equal(t, caller.Hides(name), c.hidden, c)
	}
}
