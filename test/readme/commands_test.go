package readme_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

var shellBlock = regexp.MustCompile("(?ms)^```sh\n(.*?)^```$")

// reader gives the commands of a page free ports instead of the default ones. A new server replaces the last one, a
// followed topic ends at its first message, and make only checks its target.
var reader = `
timeout=` + await.Request.String() + `
stop() { if [ -n "${server:-}" ]; then kill $server; wait $server; server=; fi; }
trap stop EXIT
address() { sed -E "s/.*\"$1\": *\"([^\"]*)\".*/\1/" <<<"$(tr -d '\n' <ready.json)"; }
wheelmq() {
	case "$*" in
	serve*)
		stop
		rm -f ready.json
		"$BIN" "$@" --bind 127.0.0.1 --free-ports --ready-file ready.json 2>>server.log &
		server=$!
		until [ -s ready.json ]; do kill -0 $server; sleep 0.05; done
		export NAMESRV_ADDR=$(address nameServer) ;;
	timers*) "$BIN" "$@" --http "$(address http)" ;;
	*--follow)
		"$BIN" "$@" --timeout $timeout >followed &
		until [ -s followed ]; do kill -0 $!; sleep 0.05; done
		kill $!
		cat followed ;;
	store* | *--timeout*) "$BIN" "$@" ;;
	*) "$BIN" "$@" --timeout $timeout ;;
	esac
}
curl() { command curl -sS --fail-with-body "${@/localhost:9878/$(address http)}"; }
make() { grep -q "^$1:" "$ROOT/Makefile"; }
printf 'brokerName=broker-a\nfileReservedTime=48\n' >broker.conf
wheelmq serve --store ~/store
stop
`

// TestCommands runs the shell blocks of a page in their order.
func TestCommands(t *testing.T) {
	t.Parallel()
	onlyOurs(t)
	bin, err := peer.Binary()
	require.NoError(t, err)
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	for _, c := range []struct{ page, until, prints string }{
		{"README.md", "## Beside RocketMQ", `(?s)hello.*"text":"hello, over HTTP".*{"acknowledged":1}`},
		{"README.zh-CN.md", "## 文档", "hello"},
		{"docs/build/http.md", "## Receive", `{"acknowledged":1}`},
		{"docs/start/tutorial.zh-CN.md", "| 现象", "关闭未支付的订单"},
	} {
		t.Run(c.page, func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(filepath.Join(root, c.page))
			require.NoError(t, err)
			page, _, _ := strings.Cut(string(text), c.until)
			script := reader
			if !strings.Contains(page, "wheelmq serve") {
				script += "wheelmq serve\n"
			}
			for _, block := range shellBlock.FindAllStringSubmatch(page, -1) {
				script += block[1]
			}
			cmd := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", script)
			cmd.Dir = t.TempDir()
			cmd.Env = append(os.Environ(), "BIN="+bin, "ROOT="+root, "HOME="+cmd.Dir)
			out, err := cmd.CombinedOutput()
			if err != nil || !regexp.MustCompile(c.prints).Match(out) {
				t.Errorf("the commands ended with %v, and should print %q:\n%s", err, c.prints, out)
			}
		})
	}
}
