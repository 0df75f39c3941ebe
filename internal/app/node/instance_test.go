package node_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"github.com/sirupsen/logrus"
	"go.uber.org/goleak"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting/client"
	"github.com/wheelmq/wheelmq/store"
)

func TestMain(m *testing.M) {
	fixture.Thrifty()
	fixture.ScaleTimeouts(4)
	// gnet shares one pool of workers between all engines of a process and never ends it.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/panjf2000/ants/v2.(*poolCommon).purgeStaleWorkers"),
		goleak.IgnoreAnyFunction("github.com/panjf2000/ants/v2.(*poolCommon).ticktock"))
}

// onFreePorts returns the defaults, with a store in dir.
func onFreePorts(dir string) *config.Config {
	cfg := config.Default()
	cfg.ListenPort, cfg.NamesrvListenPort, cfg.HTTPPort, cfg.BindAddress, cfg.StorePathRootDir = 0, 0, 0, "127.0.0.1", dir
	cfg.DiskSpaceCleanForciblyRatio, cfg.DiskSpaceWarningLevelRatio = 100, 100 // the machine's disk may be nearly full
	return cfg
}

// start starts a server without a test's configuration. The caller stops it.
func start(t *testing.T, dir string, set ...string) guarded {
	t.Helper()
	cfg := onFreePorts(dir)
	for _, assignment := range set {
		require.Value(cfg.Set(assignment))(t)
	}
	return guarded{Instance: require.Value(node.Start(t.Context(), node.Config{Config: cfg, Log: testlog.Quiet()}))(t), t: t}
}

// dial returns a connection that ends with the test.
func dial(t testing.TB, addr string) *client.Conn {
	conn := require.Value(client.Dial(t.Context(), addr))(t)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func TestInstance_ServesAndKeepsWhatItAcknowledged(t *testing.T) {
	dir := t.TempDir()
	i := start(t, dir)
	i.send("hello")
	assert.Contains(t, string(i.route("T").Body), i.BrokerAddr())
	assert.Equal(t, i.Health().State, health.Up, "health %+v")
	require.NoError(t, i.Close(context.Background()))

	i = start(t, dir)
	assert.Equal(t, i.queueEnd(0), "1", "after a restart the queue ends at")
	require.NoError(t, i.Close(context.Background()))
}

func TestInstances_LiveBesideEachOther(t *testing.T) {
	list := lists.Of(5, func(int) guarded { return start(t, t.TempDir()) })
	for _, i := range list {
		assert.NoError(t, i.Close(context.Background()))
	}
}

func TestConsole_SaysThatTheSchedulerIsOff(t *testing.T) {
	i := startGuarded(t, node.Config{}, "scheduleMessageEnable=false")
	_, body := ask(i.HTTPAddr(), "/health")
	report := require.JSON[health.Report](t, body)
	wantDegraded(t, report.Parts["schedule"], "scheduleMessageEnable")
	const off = `rocketmq_schedule_service_status{cluster="DefaultCluster",node_id="broker-a",node_type="broker",otel_scope_name="broker-meter"} 0`
	assert.Contains(t, i.page("/metrics"), off, "the metrics do not show that the scheduler is off")
}

func TestStart_SaysWhatIsWrong(t *testing.T) {
	dir := t.TempDir()
	i := start(t, dir)
	defer func() { assert.NoError(t, i.Close(context.Background())) }()
	i.send("hello") // until then the log's first file, which is created in the background, may be missing
	log := testlog.Quiet()
	for want, change := range map[string]func(*config.Config){
		"in use":            func(c *config.Config) { c.StorePathRootDir = dir },
		"messageDelayLevel": func(c *config.Config) { c.MessageDelayLevel = "1s 5x" },
		"brokerIP1":         func(c *config.Config) { c.BrokerIP1 = "YOUR HOST IP" },
		"profile":           func(c *config.Config) { c.Profile = "4.0" },
		"is a file, expected a directory": func(c *config.Config) {
			c.StorePathRootDir, c.NamesrvListenPort = filepath.Join(dir, "lock"), 1
		},
		"storePathCommitLog": func(c *config.Config) { c.StorePathCommitLog = filepath.Join(dir, "commitlog") },
	} {
		cfg := onFreePorts(t.TempDir())
		change(cfg)
		if other, err := node.Start(t.Context(), node.Config{Config: cfg, Log: log}); !assert.ErrorContains(t, err, want) && err == nil {
			_ = other.Close(context.Background())
		}
	}
}

// TestStart_PendingTimers_AreNotLostSilently opens a store in which timers of the real broker wait:
// health tells it when nobody delivers them, and else they are taken over; what cannot be delivered
// is parked.
func TestStart_PendingTimers_AreNotLostSilently(t *testing.T) {
	dir := t.TempDir()
	fillWithTimers(t, dir, 3)
	parked := filepath.Join(dir, "consumequeue", message.TopicParked)
	i := start(t, dir, "timerWheelEnable=false")
	wantDegraded(t, i.Health().Parts["timers"], "3 pending timer messages")
	assert.NoError(t, i.Close(context.Background()))
	assert.Error(t, rig.Err(os.Stat(parked)), "timers were parked, which are another's")
	i = start(t, dir)
	await.Until(t, "the timers are parked", func() bool { return rig.Err(os.Stat(parked)) == nil })
	assert.NoError(t, i.Close(context.Background()))
}

func fillWithTimers(t *testing.T, dir string, n int) {
	t.Helper()
	s, err := store.Open(store.Options{
		Dir: dir, Clock: clock.Real{}, Log: testlog.Quiet(), TagsCode: func(string, []byte) int64 { return 0 },
		CommitLogFileSize: 5 << 20, StoreHost: netip.MustParseAddrPort("127.0.0.1:10911"),
	})
	require.NoError(t, err)
	require.NoError(t, s.Start())
	for range n {
		rec := message.Record{
			Topic: message.TopicTimer, Body: []byte("x"), BornHost: netip.MustParseAddrPort("127.0.0.1:5"),
			Properties: message.PropertyAppend(nil, "TIMER_OUT_MS", "1796000000000"),
		}
		res, _ := s.Put(&rec, nil)
		require.True(t, res.OK(), res)
	}
	require.NoError(t, s.Close())
	// Every real broker since 5.0 writes it.
	require.NoError(t, os.WriteFile(filepath.Join(dir, "config", "timercheck"), make([]byte, 4096), 0o600))
}

// probing asks the HTTP port for its state when something is logged for the first time.
type probing struct {
	addr string
	seen atomic.Pointer[string] // the first answers
}

func (p *probing) Levels() []logrus.Level { return logrus.AllLevels }

func (p *probing) Fire(*logrus.Entry) error {
	if p.seen.Load() != nil {
		return nil
	}
	var all string
	for _, path := range []string{"/health", "/ready", "/live"} {
		status, body := ask(p.addr, path)
		all += fmt.Sprintln(path, status, body)
	}
	p.seen.Store(&all)
	return nil
}

func ask(addr, path string) (status int, body string) {
	reply, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get("http://" + addr + path)
	if err != nil {
		return 0, err.Error()
	}
	defer reply.Body.Close()
	b, err := io.ReadAll(reply.Body)
	if err != nil {
		return 0, err.Error()
	}
	return reply.StatusCode, string(b)
}

// TestStart_TellsThatItStarts: a server whose recovery takes long is alive and not ready.
func TestStart_TellsThatItStarts(t *testing.T) {
	port := require.Value(freeport.Take(1))(t)
	addr := freeport.Address(port)
	cfg := onFreePorts(t.TempDir())
	cfg.HTTPPort = port
	log, hook := logrus.New(), &probing{addr: addr}
	log.SetOutput(io.Discard)
	log.AddHook(hook)
	i := require.Value(node.Start(t.Context(), node.Config{Config: cfg, Log: log}))(t)
	status, body := ask(addr, "/ready")
	assert.Equal(t, status, http.StatusOK, "started, and yet not ready: %s", body)
	require.NoError(t, i.Close(context.Background()))
	seen := hook.seen.Load()
	require.True(t, seen != nil, "nothing is logged while it starts")
	for _, want := range []string{"/health 503", "/ready 503", "starting: reading ", "/live 200"} {
		assert.Contains(t, *seen, want, "while it starts the answers")
	}
}

func TestExporter_ServesLabelledMetricsUntilTheStop(t *testing.T) {
	port := require.Value(freeport.Take(1))(t)
	g := startGuarded(t, node.Config{}, "metricsExporterType=PROM", fmt.Sprint("metricsPromExporterPort=", port), "metricsLabel=site:north")
	_, body := ask(freeport.Address(port), "/metrics")
	assert.Contains(t, body, `site="north"`)
	require.NoError(t, g.Close(t.Context()))
	_, body = ask(freeport.Address(port), "/metrics")
	assert.Contains(t, body, "refused")
}

func TestOnDisk_TellsOfDamagedFilesAndIsNotRewound(t *testing.T) {
	dir, damaged := t.TempDir(), &fstest.MapFile{Data: []byte("{damaged")}
	require.NoError(t, os.CopyFS(dir, fstest.MapFS{"namesrv/kvConfig.json": damaged, "config/wheelmqClock.json": damaged}))
	g := startGuarded(t, node.Config{Test: new(node.TestConfig)}, "storePathRootDir="+dir)
	wantDegraded(t, g.Health().Parts["kvConfig"], "corrupt")
	wantDegraded(t, g.Health().Parts["clock"], "unreadable")
	assert.ErrorContains(t, g.Reset(t.Context()), "only with a store in memory")
	assert.ErrorContains(t, g.Snapshot(t.Context(), "one"), "only with a store in memory")
}
