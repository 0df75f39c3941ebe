package readme_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

const (
	// openServer is what the reader of docs/run/security.md begins with.
	openServer = `
wheelmq serve -c broker.conf
wheelmq topics create earlier
wheelmq send earlier 'from the open server'
curl() { command curl -sS --fail-with-body "${@/localhost:9878/localhost:$(address http | sed 's/.*://')}"; }
`
	protectedServer = `
wheelmq tail earlier --tls-ca server.pem
! wheelmq send orders 'without TLS' --timeout 2s || exit 1
! WHEELMQ_ACCESS_KEY= WHEELMQ_SECRET_KEY= wheelmq send orders 'without a user' --tls-ca server.pem || exit 1
! WHEELMQ_ACCESS_KEY=shop WHEELMQ_SECRET_KEY=$(cat shop.txt) wheelmq send earlier 'without a rule' --tls-ca server.pem || exit 1
! grep -Ff admin.txt -f shop.txt server.log || exit 1
`
)

func TestSecurity_LeadsFromAnOpenServerToAProtectedOne(t *testing.T) {
	t.Parallel()
	onlyOurs(t)
	peer.RequireTools(t, "openssl", "curl")
	bin, err := peer.Binary()
	require.NoError(t, err)
	page, err := os.ReadFile("../../docs/run/security.md")
	require.NoError(t, err)
	script := reader + openServer
	for _, block := range shellBlock.FindAllStringSubmatch(string(page), -1) {
		script += block[1]
	}
	cmd := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", script+protectedServer)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "BIN="+bin, "HOME="+cmd.Dir)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("the commands ended with %v:\n%s", err, out)
	}
	for _, want := range []string{
		"allowed: the rule Allow Pub on Topic:orders", `"name":"reports"`, "from the open server",
		"username cannot be null", "User:shop has no permission to access Topic:earlier",
	} {
		if !strings.Contains(string(out), want) {
			t.Errorf("the commands should print %q:\n%s", want, out)
		}
	}
}
