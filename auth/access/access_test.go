package access

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/signature"
	"github.com/wheelmq/wheelmq/store/region"
)

const (
	admin = `{"username":"admin","password":"first"}`
	inner = `{"accessKey":"servers","secretKey":"first"}`
)

func configured(keys config.Auth) *config.Config {
	c := config.Default()
	keys.HTTPOpenPaths = c.HTTPOpenPaths
	c.Auth = keys
	return c
}

func control(t *testing.T, keys config.Auth) *Control {
	r := rig.New(t)
	return require.Value(New(Options{Config: configured(keys), WireClock: r.Clock, Log: r.Log, Differences: r.Differences}))(t)
}

func load(c *Control, fs region.FS) error {
	_, err := c.Load(Host{FS: fs, Health: health.NewRegistry(), Metrics: prometheus.NewRegistry()})
	return err
}

func TestValidate_RejectsWhatWouldProtectLessThanItSays(t *testing.T) {
	t.Parallel()
	for want, keys := range map[string]config.Auth{
		"could claim any name":            {AuthorizationEnabled: true},
		"no permissions would be checked": {ACLEnable: true, AuthenticationEnabled: true},
		"runs no Java":                    {AuthenticationEnabled: true, AuthorizationProvider: "com.example.Ldap"},
		"takes no addresses":              {AuthenticationEnabled: true, AuthenticationWhitelist: "10,192.0.2.7"},
		"all four in quotes":              {AuthenticationEnabled: true, InitAuthenticationUser: `{"username":"admin","password":" "}`},
		"aclEnable=true":                  {ACLEnable: true, RocketMQHome: t.TempDir()},
	} {
		assert.ErrorContains(t, Validate(configured(keys)), want)
	}
}

func TestProxySigns_LendsNoSuperUserUnlessItChecksOrIsTold(t *testing.T) {
	t.Parallel()
	for keys, want := range map[config.Auth]bool{
		{AuthenticationEnabled: true}:                             false,
		{AuthenticationEnabled: true, AuthorizationEnabled: true}: true,
		{ACLEnable: true}:                                         true,
		{EnableACLRPCHookForClusterMode: true}:                    true,
		{}:                                                        false,
	} {
		assert.False(t, control(t, keys).ProxySigns(), "without credentials")
		keys.InnerClientAuthenticationCredentials = inner
		assert.Equal(t, control(t, keys).ProxySigns(), want, keys)
	}
}

func TestSender_BelievesOnlyASuperUserThatNamesAnother(t *testing.T) {
	t.Parallel()
	c := control(t, config.Auth{AuthenticationEnabled: true, AuthorizationEnabled: true, InitAuthenticationUser: admin})
	require.NoError(t, load(c, nil))
	for signer, want := range map[string]string{"admin": "ann", "bob": "bob"} {
		var request remoting.Command
		request.Ext.Set(signature.FieldAccessKey, signer)
		request.Ext.Set(signature.FieldOnBehalfOf, "ann")
		assert.Equal(t, string(c.Sender(rig.Exchange(request))), want)
	}
}

func TestLoad_NeedsAUser_AndKeepsAStoredPassword(t *testing.T) {
	t.Parallel()
	fs := region.NewMemory()
	keys := config.Auth{AuthenticationEnabled: true}
	assert.ErrorContains(t, load(control(t, keys), fs), "no user exists")

	keys.InnerClientAuthenticationCredentials = inner
	first := control(t, keys)
	require.NoError(t, load(first, fs))
	assert.Equal(t, first.checkInner().State, health.Up)

	keys.InnerClientAuthenticationCredentials = `{"accessKey":"servers","secretKey":"second"}`
	second := control(t, keys)
	require.NoError(t, load(second, fs))
	assert.Equal(t, second.checkInner().Reason, innerRefused)
}
