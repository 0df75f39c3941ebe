package doctor

import (
	"crypto/tls"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testcert"
	"github.com/wheelmq/wheelmq/transport"
)

func TestExamineNamesTLSFaults(t *testing.T) {
	t.Parallel()
	ca := testcert.NewCA(t)
	pair := ca.Issue(t, "localhost")
	plain := start(t, func(c *wheelmq.Config) { c.TLSServerMode = "disabled" }).NameServerAddr()
	strict := start(t, func(c *wheelmq.Config) {
		c.TLSServerMode, c.TLSServerNeedClientAuth = "enforcing", "require"
		c.TLSServerCertPath, c.TLSServerKeyPath = pair.CertPath, pair.KeyPath
	})
	byIP := strict.NameServerAddr()
	byName := strings.Replace(byIP, "127.0.0.1", "localhost", 1)
	complete := &transport.Files{Cert: pair.CertPath, Key: pair.KeyPath, Trust: ca.CertPath}
	for _, c := range []struct {
		addr  string
		files *transport.Files
		want  string
	}{
		{plain, complete, "does not accept TLS"},
		{byIP, nil, "accepts only TLS"},
		{byIP, complete, byIP + " does not fit its name"},
		{byName, complete, "everything answers"},
		{byName, &transport.Files{}, "unknown authority"},
		{byName, &transport.Files{Trust: ca.CertPath}, "wants a client certificate"},
	} {
		opts := Options{NameServers: []string{c.addr}, Timeout: await.Patience}
		if c.files != nil {
			keys, err := transport.OpenKeyStore(*c.files, logrus.New())
			require.NoError(t, err)
			opts.Dialer.TLS = func() *tls.Config { return transport.ClientTLS(keys, new(tls.Config), transport.VerifyChainAndName) }
		}
		report, healthy := Examine(t.Context(), opts), c.addr == byName && c.files == complete
		assert.NotEqual(t, report.Fault == TLSMismatch, healthy, "%v, %v", report.Fault, report.Sentence)
		assert.Contains(t, report.Sentence, c.want, report.Fault)
	}
}
