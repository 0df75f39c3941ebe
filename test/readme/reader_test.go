package readme_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

const root = "../.."

var (
	codeBlock = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	// fileName matches the first line of a block that the reader saves, such as "# shop.py".
	fileName = regexp.MustCompile(`^(?:#|//) (\w+\.\w+)\n`)
)

// portOffsets places the default ports in a range of free ones. The broker also takes the ports at 3 and 6.
var portOffsets = map[string]int{"9876": 0, "9877": 1, "9878": 2, "8081": 4, "10911": 5}

const portRange = 7

// patient raises the timeouts in a page's programs, which are too short for a loaded machine.
var patient = strings.NewReplacer(
	"Credentials())", fmt.Sprintf("Credentials(), request_timeout=%.0f)", await.Request.Seconds()),
	"Credentials(name, password))", fmt.Sprintf("Credentials(name, password), request_timeout=%.0f)", await.Request.Seconds()),
	"namespace: ''", fmt.Sprintf("namespace: '', requestTimeout: %d", await.Request.Milliseconds()),
	"NewProducer(", fmt.Sprintf("NewProducer(producer.WithSendMsgTimeout(%d), ", await.Request),
	"rocketmq.producer.", fmt.Sprintf("rocketmq.producer.send-message-timeout=%d\nrocketmq.producer.", await.Request.Milliseconds()),
	"wait=20s", "wait="+await.Request.String(),
)

func readPage(t *testing.T, page string) string {
	t.Helper()
	return fixture.Text(t, filepath.Join(root, page))
}

// section returns the text between a heading and the next heading of the second level.
func section(t *testing.T, text, heading string) string {
	t.Helper()
	_, rest, found := strings.Cut(text, "# "+heading+"\n")
	require.True(t, found, "the page has no heading %q", heading)
	rest, _, _ = strings.Cut(rest, "\n## ")
	return rest
}

// scriptOf returns a script that runs the shell blocks of a text, and saves the blocks that name a file.
func scriptOf(text string) string {
	var script strings.Builder
	for _, block := range codeBlock.FindAllStringSubmatch(patient.Replace(text), -1) {
		language, code := block[1], block[2]
		if name := fileName.FindStringSubmatch(code); name != nil {
			fmt.Fprintf(&script, "cat >%s <<'END_OF_FILE'\n%sEND_OF_FILE\n", name[1], code)
		} else if language == "sh" {
			script.WriteString(code)
		}
	}
	return script.String()
}

// follow runs a script in an empty directory and on free ports. Every command must succeed, and the output must match prints.
func follow(t *testing.T, script, prints string) {
	t.Helper()
	bin := require.Value(peer.Binary())(t)
	absoluteRoot := require.Value(filepath.Abs(root))(t)
	firstPort := require.Value(freeport.Take(portRange))(t)
	dir := t.TempDir()
	env := append(os.Environ(), "BIN="+bin, "ROOT="+absoluteRoot, fmt.Sprint("TIMEOUT_MS=", await.Request.Milliseconds()),
		"WHEELMQ_CONTEXTS_FILE="+filepath.Join(dir, "contexts.json"), "WHEELMQ_CONTEXT=", "NAMESRV_ADDR=")
	var replacements []string
	for usual, offset := range portOffsets {
		free := strconv.Itoa(firstPort + offset)
		env = append(env, "PORT_"+usual+"="+free)
		replacements = append(replacements, ":"+usual, ":"+free)
	}
	script = readPage(t, "test/readme/testdata/reader.sh") + strings.NewReplacer(replacements...).Replace(script)

	out, err := runScript(t, dir, env, script)
	if err != nil || !regexp.MustCompile("(?s)"+prints).Match(out) {
		t.Errorf("the commands ended with %v, and should print %q", err, prints)
		showLogs(t, dir)
	}
	t.Logf("%s", out)
}

// runScript returns the output of a script, after it has ended all processes that the script has left behind.
func runScript(t *testing.T, dir string, env []string, script string) ([]byte, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), await.Scaled(10*time.Minute))
	defer cancel()
	const endAll = "trap 'kill -9 $(jobs -p) 2>/dev/null || true' EXIT\n"
	cmd := exec.CommandContext(ctx, "bash", "-c", endAll+script)
	cmd.Dir, cmd.Env = dir, env
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = await.Request
	return cmd.CombinedOutput()
}

func showLogs(t *testing.T, dir string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, "*.log")) // the pattern is valid
	for _, file := range files {
		t.Logf("%s:\n%s", filepath.Base(file), peer.LastLines(fixture.Text(t, file)))
	}
}
