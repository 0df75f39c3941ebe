package ha

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testcert"
	"github.com/wheelmq/wheelmq/remoting/signature"
	"github.com/wheelmq/wheelmq/transport"
)

func TestGuard(t *testing.T) {
	t.Parallel()
	ca := testcert.NewCA(t)
	pair := ca.Issue(t, "127.0.0.1")
	keys, err := transport.OpenKeyStore(transport.Files{Cert: pair.CertPath, Key: pair.KeyPath, Trust: ca.CertPath}, quiet)
	require.NoError(t, err)
	secure := func() *tls.Config { return transport.ClientTLS(keys, &tls.Config{}, transport.VerifyChainAndName) }
	wary := func() *tls.Config { return &tls.Config{} }
	users := Guard{Authenticate: func(_, challenge string, proof []byte) error {
		if !signature.NewKey("secret").VerifyText(challenge, proof) {
			return errors.New("wrong password")
		}
		return nil
	}}
	strict := Guard{TLS: transport.ServerTLS(keys, &tls.Config{}), RequireTLS: true, Authenticate: users.Authenticate}
	trusting := strict
	trusting.Trusted = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	for name, c := range map[string]struct {
		guard      Guard
		slave      ClientOptions
		rocketMQ   bool
		controlled bool
		want       string // in the status of either end
	}{
		"credentials":         {guard: users, slave: ClientOptions{AccessKey: "a", SecretKey: "secret"}},
		"credentials and TLS": {guard: strict, slave: ClientOptions{AccessKey: "a", SecretKey: "secret", TLS: secure}},
		"trusted RocketMQ":    {guard: trusting, rocketMQ: true},
		"other RocketMQ":      {guard: users, rocketMQ: true, want: "haTrustedPeers"},
		"no credentials":      {guard: users, want: "innerClientAuthenticationCredentials"},
		"wrong secret":        {guard: strict, slave: ClientOptions{AccessKey: "a", TLS: secure}, want: "wrong password"},
		"plaintext":           {guard: strict, slave: ClientOptions{AccessKey: "a", SecretKey: "secret"}, want: "requires TLS"},
		"master without TLS":  {slave: ClientOptions{TLS: secure}, want: "offers no TLS"},
		"unknown authority":   {guard: strict, slave: ClientOptions{TLS: wary}, want: "x509"},
		"other group":         {slave: ClientOptions{Group: "b"}, want: "brokerName"},
		"other mode":          {controlled: true, want: "enableControllerMode"},
		"RocketMQ's mode":     {controlled: true, rocketMQ: true, want: "enableControllerMode"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			master, slave := newNode(t, 0).lead(ServerOptions{Guard: c.guard}).fill(3), newNode(t, 1)
			if master.master.Native = !c.rocketMQ; c.controlled {
				master.master.Epoch = 1
			}
			err := slave.try(master.master, c.slave)
			if c.want == "" {
				require.NoError(t, err)
				slave.equals(master)
				assert.Equal(t, master.server.Status().Replicas[0].TLS, c.slave.TLS != nil, "status: %+v", master.server.Status())
				return
			}
			require.True(t, err != nil && slave.store.LogEnd() <= 0, "the slave was admitted")
			await.Until(t, "the cause is named", func() bool {
				return strings.Contains(fmt.Sprint(err, master.server.Status().Refused), c.want)
			})
		})
	}
}
