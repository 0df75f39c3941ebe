package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
)

// asCommand makes the test binary be the command.
const asCommand = "WHEELMQ_TEST_AS_COMMAND"

func TestMain(m *testing.M) {
	// Sample files name other people's hosts: resolve from the hosts file only.
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("no DNS in tests")
	}}
	accountHome = func() string { return "" } // no test may open the developer's ~/store
	if os.Getenv(asCommand) != "" {
		main()
	}
	os.Unsetenv(namesrvEnv)
	os.Unsetenv(contextEnv)
	os.Setenv(contextsFileEnv, os.DevNull) // no test may reach the developer's cluster
	fixture.RaiseDiskRatios()
	fixture.ScaleTimeouts(20)
	fixture.CollectRarely()
	os.Exit(m.Run())
}

func commandLine(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(os.Args[0], args...)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), asCommand+"=1", "GOGC=400", "HOME="+t.TempDir())
	t.Cleanup(func() {
		if cmd.Process != nil && cmd.ProcessState == nil {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
	})
	return cmd
}

// free asks for free ports and no name server; a test adds what it is about.
func free(args ...string) []string {
	return append([]string{"serve", "--bind", "127.0.0.1", "--listen-port", "0", "--namesrv-port", "0", "--http-port", "0"}, args...)
}

// entry is a line of the log in JSON.
type entry struct{ Level, Msg, NameServer, Broker, HTTP, GRPC, Set string }

// server is a process that has reported ready.
type server struct {
	cmd   *exec.Cmd
	ready entry
	log   []entry // up to the ready line
	lines *bufio.Scanner
}

func startServer(t *testing.T, args ...string) *server {
	t.Helper()
	return startCommand(t, commandLine(t, args...))
}

func startCommand(t *testing.T, cmd *exec.Cmd) *server {
	t.Helper()
	cmd.Args = append(cmd.Args, "--log-format=json")
	s := &server{cmd: cmd}
	stderr := require.Value(s.cmd.StderrPipe())(t)
	require.NoError(t, s.cmd.Start())
	s.lines = bufio.NewScanner(stderr)
	for s.lines.Scan() {
		e := require.JSON[entry](t, s.lines.Text())
		s.log = append(s.log, e)
		if strings.Contains(e.Msg, "boot success") || strings.HasPrefix(e.Msg, "ready, ") {
			s.ready = e
			return s
		}
	}
	t.Fatalf("ended before it was ready: %+v", s.log)
	return nil
}

// stop sends SIGTERM and returns what was logged after it.
func (s *server) stop(t *testing.T) string {
	t.Helper()
	return s.stopWith(t, syscall.SIGTERM)
}

func (s *server) stopWith(t *testing.T, sig os.Signal) string {
	t.Helper()
	require.NoError(t, s.cmd.Process.Signal(sig))
	return s.awaitExit(t)
}

func (s *server) awaitExit(t *testing.T) (rest string) {
	t.Helper()
	for s.lines.Scan() {
		rest += s.lines.Text() + "\n"
	}
	assert.NoError(t, s.cmd.Wait(), "the exit was not clean")
	return rest
}

// post wants the HTTP port to accept a request.
func (s *server) post(t *testing.T, path, body string) {
	status, answer := fetch(t, "POST", "http://"+s.ready.HTTP+path, body, "Content-Type", "application/json")
	require.AtMost(t, status, http.StatusCreated, "%s: %s", path, answer)
}

// get wants a page of the HTTP port.
func (s *server) get(t *testing.T, path string) string {
	return (&groupsLab{T: t}).visit(s, "GET "+path, http.StatusOK)
}

// exits runs a command and wants an exit code.
func exits(t *testing.T, code int, words ...string) (stdout, stderr string) {
	t.Helper()
	var out, said strings.Builder
	require.Equal(t, run(words, &out, &said), code, "%v: %s%s", words, &out, &said)
	return out.String(), said.String()
}

// refuses wants a command to end with an exit code, and with a text on stderr.
func refuses(t *testing.T, code int, want string, words ...string) {
	t.Helper()
	_, said := exits(t, code, words...)
	assert.Contains(t, said, want, words)
}

// serveInParallel begins a parallel test with a server that must stop cleanly at its end.
func serveInParallel(t *testing.T, args ...string) (s *server, at string) {
	t.Parallel()
	s, at = serveForCommands(t, args...)
	t.Cleanup(func() { s.stop(t) })
	return s, at
}

func freePort(t *testing.T) string {
	t.Helper()
	return strconv.Itoa(require.Value(freeport.Take(1))(t))
}

func TestServe_IsReadyAndStopsCleanly(t *testing.T) {
	t.Parallel()
	dir, port := t.TempDir(), freePort(t)
	s := startServer(t, free("--namesrv-port", port, "--store", dir, "--set", "brokerName=b", "--set", "reviveInterval=1")...)
	assert.Equal(t, s.ready.Msg, "boot success, set namesrvAddr to 127.0.0.1:"+port, "ready line")
	assert.Contains(t, s.log[0].Set, "brokerName=b (--set)")
	assert.Contains(t, s.log[0].Set, "storePathRootDir="+dir+" (--store)")
	assert.Equal(t, s.log[1].Level, "warning")
	assert.Contains(t, s.log[1].Msg, "reviveInterval=1 has no effect")
	s.get(t, "/health")
	if rest := s.stop(t); !strings.Contains(rest, "stopping") || !strings.Contains(rest, `"stopped"`) || strings.Contains(rest, `"error"`) {
		t.Errorf("logged after SIGTERM:\n%s", rest)
	}
	assert.ErrorIs(t, rig.Err(os.Stat(filepath.Join(dir, "abort"))), os.ErrNotExist)
	startServer(t, free("--store", dir)...).stop(t)
}

// Supervisors signal a process and then its group.
func TestServe_StopsCleanlyWhenItIsToldTwice(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := startServer(t, free("--store", dir)...)
	require.NoError(t, s.cmd.Process.Signal(syscall.SIGTERM))
	for s.lines.Scan() && !strings.Contains(s.lines.Text(), "stopping") {
	}
	assert.Contains(t, s.stop(t), `"stopped"`, "logged after the second SIGTERM")
	assert.ErrorIs(t, rig.Err(os.Stat(filepath.Join(dir, "abort"))), os.ErrNotExist)
}

// Each write to a client that has gone raises SIGPIPE.
func TestServe_StopsCleanlyAmidBrokenPipes(t *testing.T) {
	t.Parallel()
	for range 10 {
		s := startServer(t, free("--store", t.TempDir())...)
		var raising sync.WaitGroup
		raising.Go(func() {
			for s.cmd.Process.Signal(syscall.SIGPIPE) == nil {
			}
		})
		assert.Contains(t, s.stop(t), `"stopped"`, "logged after SIGTERM")
		raising.Wait()
	}
}

func TestBrokerAndNamesrv_Alone(t *testing.T) {
	t.Parallel()
	port := freePort(t)
	ns := startServer(t, "namesrv", "--bind", "127.0.0.1", "--namesrv-port", port, "--http-port", "0", "--store", t.TempDir())
	assert.Equal(t, ns.ready.Broker, "", ns.ready)
	assert.Equal(t, ns.ready.NameServer, "127.0.0.1:"+port, ns.ready)
	refuses(t, exitNotFound, "no broker is registered",
		"groups", "delete", "billing", "--yes", "--namesrv", "127.0.0.1:"+port, "--timeout", await.Patience.String())
	b := startServer(t, "broker", "--bind", "127.0.0.1", "--listen-port", "0", "--http-port", "0", "--store", t.TempDir(), "--set", "namesrvAddr=127.0.0.1:"+port)
	assert.True(t, b.ready.NameServer == "" && b.ready.Broker != "" && strings.HasSuffix(b.ready.Msg, "127.0.0.1:"+port), "broker alone: %+v", b.ready)
	b.stop(t)
	ns.stop(t)
	lost := startServer(t, free("--store", t.TempDir())...)
	assert.Contains(t, lost.ready.Msg, "no name server", "a broker without a name server")
	code, out := execute("healthcheck", "--http", lost.ready.HTTP)
	assert.True(t, code != 0 && strings.Contains(out, "set namesrvAddr"), "health without a name server: exit code %d, %s", code, out)
	lost.stop(t)
}

func TestQuiet_PrintsTheReadyLineOnly(t *testing.T) {
	t.Parallel()
	cmd := commandLine(t, free("-q", "--namesrv-port", freePort(t))...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout := require.Value(cmd.StdoutPipe())(t)
	require.NoError(t, cmd.Start())
	line, err := bufio.NewReader(stdout).ReadString('\n')
	assert.NoError(t, err)
	assert.Contains(t, line, "boot success")
	require.NoError(t, cmd.Process.Signal(syscall.SIGINT))
	assert.NoError(t, cmd.Wait(), "the exit after SIGINT was not clean")
	for line := range strings.Lines(stderr.String()) {
		assert.Contains(t, line, "pausedMs=") // a busy machine may stall the server
	}
}

func TestWhatIsWrong_IsOneLineAndExitCode1(t *testing.T) {
	t.Parallel()
	taken := require.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { taken.Close() })
	_, port, err := net.SplitHostPort(taken.Addr().String())
	require.NoError(t, err)
	locked := t.TempDir()
	holder := startServer(t, free("--store", locked)...)
	t.Cleanup(func() { holder.stop(t) })
	file := fixture.File(t, "broker.conf", "maxMessageSize=big\n")
	for name, c := range map[string]struct {
		args []string
		want string
	}{
		"broker port taken":      {free("--listen-port", port), ":" + port + ": bind: address already in use"},
		"name-server port taken": {free("--namesrv-port", port), ":" + port + ": bind: address already in use"},
		"http port taken":        {free("--http-port", port), ":" + port + ": bind: address already in use"},
		"one port for both":      {free("--listen-port", port, "--namesrv-port", port), "listenPort and namesrvListenPort are both " + port},
		"store locked":           {free("--store", locked), locked + ": the store is in use by another process"},
		"wrong flag":             {free("--listen-port", "x"), `listenPort="x": expected an integer from 0 to 65535 in --listen-port`},
		"wrong key":              {free("--set", "maxMessageSize=-1"), `maxMessageSize="-1": expected an integer`},
		"wrong file":             {free("-c", file), `maxMessageSize="big": expected an integer from 10 to 1073741824 in ` + file},
		"no such file":           {free("-c", file+".none"), "no such file"},
		"wrong delay level":      {free("--set", "messageDelayLevel=1s 5x"), "5x"},
		"wrong log format":       {free("--log-format", "xml"), "expected text or json"},
		"unknown flag":           {free("--port", "1"), "unknown flag: --port"},
		"word behind a flag":     {free("--virtual-clock", "2026-01-31T08:00:00Z"), `unexpected "2026-01-31T08:00:00Z": write an optional value as --flag=value`},
		"wrong instant":          {free("--virtual-clock=soon"), `--virtual-clock="soon": expected a time`},
		"no instant":             {free("--virtual-clock="), `--virtual-clock="": expected a time`},
		"token without API":      {free("--test-token", "x"), "--test-token requires --test-api"},
		"empty token":            {free("--test-api", "--test-token="), "--test-token is empty"},
		"memory and a directory": {free("--memory", "--store", "x"), "--memory and --store are mutually exclusive"},
		"ready file nowhere":     {free("--ready-file", "no/such/directory/ready"), "--ready-file: "},
		"unknown command":        {[]string{"serv"}, `unknown command "serv"`},
		"less than nothing":      {[]string{"tail", "orders", "--last", "-1"}, "--last=-1: expected at least 0"},
		"a time that is past":    {[]string{"send", "orders", "x", "--in", "-5s"}, "--in=-5s: expected a positive duration"},
		"no such level":          {[]string{"send", "orders", "x", "--level", "-1"}, "--level=-1: expected at least 0"},
		"no such queue":          {[]string{"send", "orders", "x", "--queue", "-5"}, "--queue=-5: expected at least 0"},
		"watched how often":      {[]string{"lag", "--watch", "5s"}, `unexpected "5s": write an optional value as --flag=value`},
		"watched and judged":     {[]string{"lag", "--watch", "--limit", "3"}, "--watch and --limit are mutually exclusive"},
		"no command":             {nil, "specify a command"},
		"two topics":             {[]string{"doctor", "orders", "--topic", "bills"}, `conflicting topics: "orders" and --topic "bills"`},
		"a word too few":         {[]string{"timers", "fire"}, "or --all: expected wheelmq timers fire [ID...]"},
		"no instant, no time":    {[]string{"tail", "orders", "--since", "x"}, "or a duration such as 10m"},
		"topic without queues":   {[]string{"topics", "create", "orders", "--queues=0"}, "--queues=0: expected at least 1"},
	} {
		t.Run(name, func(t *testing.T) {
			cmd := commandLine(t, c.args...)
			if len(c.args) > 0 && c.args[0] == "serve" {
				cmd.Args = append(cmd.Args, "-q")
			}
			var stderr bytes.Buffer
			cmd.Stderr = &stderr
			_ = cmd.Run()
			assert.Equal(t, cmd.ProcessState.ExitCode(), 1, "exit code")
			got := stderr.String()
			if strings.HasPrefix(got, "server: ") { // a change names its server first
				_, got, _ = strings.Cut(got, "\n")
			}
			if strings.Count(got, "\n") != 1 || !strings.HasPrefix(got, "wheelmq: ") || !strings.Contains(got, c.want) {
				t.Errorf("stderr %q, want one line with %q", got, c.want)
			}
		})
	}
}

func TestVersion(t *testing.T) {
	t.Parallel()
	for word, want := range map[string]string{
		"--version": "wheelmq " + version + "\n",
		"version":   "wheelmq " + version + " (commit not recorded, " + runtime.Version() + ", store format 1)\n",
	} {
		assert.Equal(t, succeeds(t, word), want)
	}
}

// Scripts tell a server that is not there from a message that is not there.
func TestNobodyAnswers_HasItsExitCode(t *testing.T) {
	t.Parallel()
	for _, words := range [][]string{{"parked"}, {"timers", "list"}, {"timers", "fire", "d1-0"}} {
		refuses(t, exitUnreachable, "cannot reach a server", append(words, "--http", "127.0.0.1:1")...)
	}
}

// Whatever prints something prints it for programs too.
func TestJSON_IsAnOptionOfEveryCommand(t *testing.T) {
	t.Parallel()
	// These run until they are told to end, or print nothing but a shell's language.
	without := map[string]bool{"serve": true, "broker": true, "namesrv": true, "proxy": true, "completion": true, "help": true}
	without["mqadmin"] = true // its flags and output are RocketMQ's
	var check func(cmd *cobra.Command)
	check = func(cmd *cobra.Command) {
		if without[cmd.Name()] || cmd.Hidden {
			return
		}
		if !cmd.HasSubCommands() && cmd.Flag("json") == nil && cmd.InheritedFlags().Lookup("json") == nil {
			t.Errorf("%s has no --json", cmd.CommandPath())
		}
		for _, sub := range cmd.Commands() {
			check(sub)
		}
	}
	check(command())
}
