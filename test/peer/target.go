package peer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// targetEnv selects the server that StartTarget starts.
const targetEnv = "WHEELMQ_TARGET"

// The two values of WHEELMQ_TARGET.
const (
	Ours = "ours"
	Real = "peer"
)

// TargetKind says which server the suites run against: Ours or Real.
func TargetKind() string { return cmp.Or(os.Getenv(targetEnv), Ours) }

// OnlyOurs skips a test that cannot run against the real RocketMQ.
func OnlyOurs(tb testing.TB, why string) {
	tb.Helper()
	if TargetKind() != Ours {
		tb.Skip(why)
	}
}

// Target is a server under test. Its addresses stay the same over restarts.
type Target struct {
	// Kind is Ours or Real.
	Kind string
	// NameServerAddr and BrokerAddr are host:port.
	NameServerAddr, BrokerAddr string
	// HTTPAddr is where /health and /metrics are; empty for the real RocketMQ.
	HTTPAddr string
	// GRPCAddr is the endpoint for gRPC clients; empty for the real RocketMQ.
	GRPCAddr string
	// StoreDir is the root of the store (commitlog, consumequeue, config).
	StoreDir string

	tb      testing.TB
	server  server
	up      bool
	virtual bool // the server has a virtual clock
}

// server is what a Target needs of either implementation.
type server interface {
	launch(ctx context.Context) error
	halt() error
	kill()
}

// StartTarget starts the selected server with the given broker.conf keys on
// free ports and a fresh store, and stops it when the test ends. Both servers
// are named broker-a in cluster DefaultCluster unless conf says otherwise.
func StartTarget(tb testing.TB, conf map[string]string) *Target {
	tb.Helper()
	return StartKind(tb, TargetKind(), conf)
}

// StartKind is StartTarget for a server named by the caller: Ours or Real.
func StartKind(tb testing.TB, kind string, conf map[string]string) *Target {
	tb.Helper()
	return start(tb, kind, HomeDir(tb), conf, nil)
}

// StartForBenchmark is StartKind with RocketMQ 5.5.1 and ProductionBrokerJVM for the real one. With ACLs it is 5.5.0,
// because the broker of 5.5.1 cannot authorize with the auth module of 5.5.0.
func StartForBenchmark(tb testing.TB, kind string, conf map[string]string) *Target {
	tb.Helper()
	return StartForBenchmarkIn(tb, kind, HomeDir(tb), conf)
}

// StartForBenchmarkIn is StartForBenchmark in the given home directory.
func StartForBenchmarkIn(tb testing.TB, kind, dir string, conf map[string]string) *Target {
	tb.Helper()
	return start(tb, kind, dir, conf, ProductionBrokerJVM)
}

// StartIn is StartKind in the given home directory. It opens an existing "store" there, whichever server wrote it.
func StartIn(tb testing.TB, kind, dir string, conf map[string]string) *Target {
	tb.Helper()
	return start(tb, kind, dir, conf, nil)
}

// StartVirtual starts WheelMQ in the given home directory with the test API and a virtual clock.
func StartVirtual(tb testing.TB, dir string, conf map[string]string) *Target {
	tb.Helper()
	return StartVirtualAt(tb, dir, conf, "now")
}

// StartVirtualAt is StartVirtual with the time at which the clock starts.
func StartVirtualAt(tb testing.TB, dir string, conf map[string]string, start string) *Target {
	tb.Helper()
	t := &Target{Kind: Ours, tb: tb, virtual: true}
	tb.Cleanup(t.close)
	t.launchFirst(func() error {
		return t.useOurs(dir, conf, "--test-api", "--virtual-clock="+start)
	})
	return t
}

// Refuses starts a server that must fail to start, and returns its output.
func Refuses(tb testing.TB, kind, dir string, conf map[string]string) string {
	tb.Helper()
	t := &Target{Kind: kind, tb: tb}
	var err error
	if kind == Ours {
		err = t.useOurs(dir, conf)
	} else {
		RequireJava(tb)
		err = t.useReal(dir, conf, nil)
	}
	require.NoError(tb, err)
	err = t.server.launch(context.WithoutCancel(tb.Context()))
	assert.Error(tb, err, "the server serves, want it to refuse")
	t.server.kill()
	if err == nil {
		return ""
	}
	return err.Error()
}

// HomeDir creates a home directory that is removed after the test's servers have stopped.
func HomeDir(tb testing.TB) string {
	tb.Helper()
	// tb.TempDir would delete a failed test's store before its server stops.
	dir, err := os.MkdirTemp("", "wheelmq-target-")
	require.NoError(tb, err, "peer: store directory")
	tb.Cleanup(func() {
		assert.NoError(tb, os.RemoveAll(dir), "peer: remove store")
	})
	return dir
}

func start(tb testing.TB, kind, dir string, conf map[string]string, jvm []string) *Target {
	tb.Helper()
	t := &Target{Kind: kind, tb: tb}
	tb.Cleanup(t.close)
	t.launchFirst(func() error {
		switch t.Kind {
		case Ours:
			return t.useOurs(dir, conf)
		case Real:
			RequireJava(tb)
			return t.useReal(dir, conf, jvm)
		default:
			return fmt.Errorf("%s=%q: want %q or %q", targetEnv, t.Kind, Ours, Real)
		}
	})
	return t
}

// useOurs configures a WheelMQ on free ports with extra flags.
func (t *Target) useOurs(dir string, conf map[string]string, flags ...string) error {
	w, err := newWheelMQ(dir, conf)
	if err != nil {
		return err
	}
	w.flags = flags
	t.server = w
	t.NameServerAddr, t.BrokerAddr = Address(w.namesrvPort), Address(w.listenPort)
	t.HTTPAddr, t.GRPCAddr = Address(w.health), Address(w.grpcPort)
	t.StoreDir = dir + "/store"
	return nil
}

// busyMachine keeps the real broker from refusing requests (code 2) because a
// machine that runs several test servers let them wait: by default 200 ms in
// the send queue are too long.
var busyMachine = map[string]string{
	"waitTimeMillsInSendQueue":        "20000",
	"waitTimeMillsInPullQueue":        "20000",
	"waitTimeMillsInAdminBrokerQueue": "20000",
	"osPageCacheBusyTimeOutMills":     "20000",
}

func (t *Target) useReal(dir string, conf map[string]string, jvm []string) error {
	cp, err := Classpath(t.tb.Context())
	if err == nil && jvm != nil && conf["authorizationEnabled"] != "true" { // a benchmark
		// The broker, store and remoting of RocketMQ 5.5.1 are faster than those of 5.5.0, so benchmarks compare with them.
		var newest string
		newest, err = ownProject(t.tb.Context(), "newest")
		cp = newest + string(os.PathListSeparator) + cp
	}
	if err != nil {
		return err
	}
	keys := maps.Clone(busyMachine)
	maps.Copy(keys, conf)
	p := &rocketMQ{conf: keys, jvm: jvm, classpath: cp, dir: dir}
	if err := p.pickPorts(); err != nil {
		return err
	}
	t.server = p
	t.NameServerAddr, t.BrokerAddr = Address(p.namesrvPort), Address(p.listenPort)
	t.StoreDir = dir + "/store"
	return p.configure()
}

// portTries bounds the starts that found a port in use.
const portTries = 20

// launchFirst starts a server, and retries with new ports if another program took one.
func (t *Target) launchFirst(plan func() error) {
	t.tb.Helper()
	for range portTries {
		require.NoError(t.tb, plan())
		err := t.server.launch(context.WithoutCancel(t.tb.Context()))
		if err == nil {
			t.up = true
			return
		}
		t.server.kill()
		if !portInUse(err) {
			t.tb.Fatal(err)
		}
		t.tb.Logf("planned anew: %v", err)
	}
	t.tb.Fatalf("peer: no free ports in %d starts", portTries)
}

// Launch starts a server that was stopped or killed, on its old store and ports.
func (t *Target) Launch() {
	t.tb.Helper()
	err := t.server.launch(context.WithoutCancel(t.tb.Context()))
	for try := 1; portInUse(err) && try < portTries; try++ {
		t.server.kill()
		time.Sleep(time.Second)
		err = t.server.launch(context.WithoutCancel(t.tb.Context()))
	}
	if err != nil {
		t.server.kill()
		t.tb.Fatal(err)
	}
	t.up = true
}

// Stop ends the server with SIGTERM and waits until it is gone.
func (t *Target) Stop() {
	t.tb.Helper()
	t.up = false
	require.NoError(t.tb, t.server.halt())
}

// Restart stops the server with SIGTERM and starts it on the same store and ports.
func (t *Target) Restart() {
	t.tb.Helper()
	t.Stop()
	t.Launch()
}

// Kill ends the server at once (SIGKILL). Launch starts it again. A WheelMQ that has ended by
// itself fails the test.
func (t *Target) Kill() {
	t.tb.Helper()
	t.up = false
	if w, ours := t.server.(*wheelmq); ours {
		assert.NoError(t.tb, w.proc.ended())
	}
	t.server.kill()
}

// KillWhileStarting starts WheelMQ on its old store and kills it after the given time, ready or not. RocketMQ starts
// too slowly for this test.
func (t *Target) KillWhileStarting(after time.Duration) {
	t.tb.Helper()
	w, ours := t.server.(*wheelmq)
	require.True(t.tb, ours, "peer: only WheelMQ is killed while it starts")
	require.NoError(t.tb, w.start())
	time.Sleep(after)
	w.kill()
}

// PIDs are the processes of the server: one for WheelMQ, broker and name server
// for the real one.
func (t *Target) PIDs() []int {
	switch s := t.server.(type) {
	case *wheelmq:
		return []int{s.proc.pid()}
	case *rocketMQ:
		return []int{s.broker.pid(), s.namesrv.pid()}
	}
	return nil
}

// Set changes a key of broker.conf for the next start.
func (t *Target) Set(key, value string) {
	t.tb.Helper()
	switch s := t.server.(type) {
	case *wheelmq:
		s.conf[key] = value
	case *rocketMQ:
		s.conf[key] = value
		require.NoError(t.tb, s.configure())
	}
}

// Log returns the tail of the server's output since its last start.
func (t *Target) Log() string {
	switch s := t.server.(type) {
	case *wheelmq:
		if s.proc != nil {
			return s.proc.log.tail()
		}
	case *rocketMQ:
		if s.broker != nil {
			return withoutLogging(s.broker.log.tail())
		}
	}
	return ""
}

// withoutLogging drops what the logging library of the real broker prints about itself.
func withoutLogging(text string) string {
	lines := strings.SplitAfter(text, "\n")
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool {
		return strings.Contains(line, "|-INFO in ")
	}), "")
}

func (t *Target) close() {
	if !t.up {
		return
	}
	t.up = false
	if t.tb.Failed() {
		t.tb.Logf("end of the server's output:\n%s", LastLines(t.Log()))
	}
	// A clean stop of the real broker takes up to 18 s and proves nothing about us.
	if t.Kind == Real {
		t.server.kill()
		return
	}
	assert.NoError(t.tb, t.server.halt())
}

// AwaitEnd waits until WheelMQ has ended by itself, and returns its exit code. Launch starts it again.
func (t *Target) AwaitEnd() int {
	t.tb.Helper()
	p := t.server.(*wheelmq).proc
	select {
	case <-p.done:
	case <-time.After(await.Patience):
		t.tb.Fatalf("peer: the server still runs\n%s", p.log.tail())
	}
	t.up = false
	return p.cmd.ProcessState.ExitCode()
}
