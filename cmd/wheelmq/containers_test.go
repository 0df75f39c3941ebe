package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestCommands_WhereTheAdvertisedPortIsNotPublished(t *testing.T) {
	published := "127.0.0.1:" + freePort(t)
	s, _ := serveInParallel(t, "advertise="+published)
	at := " -n " + s.ready.NameServer
	expect(t, 0, "SEND_OK", "send orders first-order"+at)
	expect(t, 0, "first-order", "tail orders"+at)
	expect(t, 0, published, "mqadmin clusterList"+at)
}

func TestCommands_WhereTheAdvertisedPortIsAnotherServers(t *testing.T) {
	local, _ := serveInParallel(t)
	tunneled := startServer(t, "serve", "--free-ports", "--bind", "127.0.0.1", "--memory", "advertise="+local.ready.Broker)
	expect(t, 0, "", "topics create remote-orders -n "+tunneled.ready.NameServer)
	assert.False(t, strings.Contains(output(t, "topics -n "+local.ready.NameServer), "remote-orders"))
	expect(t, 0, "remote-orders", "topics -n "+tunneled.ready.NameServer)
}

func TestHealthcheck_FindsTheServersOfItsContainer(t *testing.T) {
	dir := t.TempDir()
	t.Setenv(runDirEnv, dir)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "wheelmq-1-serve-0.json"), []byte(`{"http":"127.0.0.1:1"}`), 0o644)) // another container's
	names := startServer(t, "serve", "--free-ports", "--bind", "127.0.0.1", "--store", t.TempDir())
	proxy := startServer(t, "proxy", "-n", names.ready.NameServer, "--grpc-port", "-1", "--bind", "127.0.0.1")
	reports, said := exits(t, 0, "healthcheck")
	assert.Equal(t, strings.Count(reports, "up\n"), 2, reports)
	assert.Contains(t, said, "no broker runs at "+proxy.ready.HTTP)
	refuses(t, 1, "127.0.0.1:1", "healthcheck", "--http", "127.0.0.1:1")

	proxy.stop(t)
	exits(t, 0, "healthcheck")
	require.NoError(t, names.cmd.Process.Kill())
	_ = names.cmd.Wait() // it was killed
	refuses(t, 1, names.ready.HTTP, "healthcheck")
}

func TestExplainUnwritable(t *testing.T) {
	t.Parallel()
	c := &config.Config{StorePathRootDir: "data/store", StorePathCommitLog: "data/store/log"}
	explain := func(path string, cause syscall.Errno) error {
		return explainUnwritable(fmt.Errorf("store: %w", &fs.PathError{Op: "open", Path: path, Err: cause}), c)
	}
	store := require.Value(filepath.Abs(c.StorePathRootDir))(t)
	err := explain("data/store/lock", syscall.EACCES)
	assert.ContainsAll(t, err.Error(), "user "+userName()+" cannot write to "+store+" ", "chown -R", "storePathRootDir")
	assert.ErrorIs(t, err, fs.ErrPermission)
	assert.ErrorContains(t, explain("data/store/log/0", syscall.EROFS), "mount a writable volume there, or set storePathCommitLog")
	assert.ErrorContains(t, explain("data/store", syscall.EACCES), "storePathRootDir")
	assert.ErrorContains(t, explain("data", syscall.EACCES), "cannot write to "+store)
	assert.EqualError(t, explain("server.key", syscall.EACCES), "store: open server.key: permission denied")
	assert.EqualError(t, explain("data/store/lock", syscall.EIO), "store: open data/store/lock: input/output error")
}

func TestExplainUnwritable_AdvisesNoChownOfOtherFiles(t *testing.T) {
	t.Parallel()
	c := &config.Config{StorePathRootDir: t.TempDir()}
	advisesChown := func(entry string) bool {
		require.NoError(t, os.Mkdir(filepath.Join(c.StorePathRootDir, entry), 0o755))
		return strings.Contains(explainUnwritable(&fs.PathError{Path: c.StorePathRootDir, Err: syscall.EACCES}, c).Error(), "chown")
	}
	assert.True(t, advisesChown("lost+found"), "a new volume")
	assert.False(t, advisesChown("config"), "perhaps an application's")
	assert.True(t, advisesChown("commitlog"), "a store")
	assert.False(t, advisesChown("etc"), "a store among other files")
}

func TestStartTime(t *testing.T) {
	t.Parallel()
	assert.Equal(t, startTime("1 (a) b) S 0 1 1 0 -1 4194560 900 0 0 0 3 4 0 0 20 0 7 0 4711 1000 200"), "4711")
	assert.Equal(t, startTime(""), "")
}
