package release_test

import (
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/suite"
)

// runEngine is the first process of new mount, PID and network namespaces. Its state is in $1. Old engines write a key to /etc,
// and containerd writes to /opt.
const runEngine = `mount -t tmpfs tmpfs /run; ip link set lo up
	case $(dockerd --version) in
		*"version 20."*) echo "{\"deprecated-key-path\": \"$1/key.json\"}" ;;
		*) echo {} ;;
	esac >"$1/daemon.json"
	unshare --mount sh -c 'mount -t tmpfs tmpfs /opt && exec dockerd "$@"' sh --config-file "$1/daemon.json" --host "$DOCKER_HOST" \
		--data-root "$1/docker" --storage-driver vfs --cgroup-parent wheelmq-test --log-level error 2>&1 | grep -v level=info >&2 &
	wait`

// An engine is a Docker engine without a route to any other machine. Its network namespace stands for the host.
type engine struct {
	release
	state  string
	image  string // the standard one
	client string // the path of testdata/client
	enter  []string
}

// startEngine starts an engine with the images of $WHEELMQ_DIST, or else with those of "make image".
func startEngine(t *testing.T) *engine {
	suite.Nightly(t)
	dist, binary := os.Getenv("WHEELMQ_DIST"), os.Getenv("WHEELMQ_BIN")
	if runtime.GOOS != "linux" || os.Getuid() != 0 || dist+binary == "" {
		t.Skip("needs root on Linux and the binary of make build in $WHEELMQ_BIN")
	}
	if out, err := host(t).try(slices.Concat(newNamespaces, []string{"--mount-proc", "true"})...); err != nil {
		t.Skipf("this machine runs no containers: %v: %s", err, out)
	}
	useTools(t, "runc", "dockerd", "docker-compose")
	e := &engine{state: t.TempDir()}
	if dist != "" {
		e.release, binary = built(t), dist+"/work/bin/linux-"+runtime.GOARCH
	} else {
		e.release = release{host(t).run("realpath", checkout) + "/dist", strings.TrimSpace(fixture.Text(t, checkout+"/internal/buildinfo/VERSION"))}
	}
	e.image, e.client = "ghcr.io/wheelmq/wheelmq:"+e.version, e.state+"/client"
	for name, value := range map[string]string{
		"DOCKER_HOST": "unix://" + e.state + "/docker.sock", "DOCKER_CONFIG": e.state, "PATH": e.state + "/bin:" + os.Getenv("PATH"),
		"WHEELMQ_VERSION": e.version, "WHEELMQ_IMAGE": e.image, "WHEELMQ_TEST_CLIENT": e.client,
		"TESTCONTAINERS_HOST_OVERRIDE": "localhost", "TESTCONTAINERS_RYUK_DISABLED": "true", "TESTCONTAINERS_CHECKS_DISABLE": "true",
		"TESTCONTAINERS_REUSE_ENABLE": "true",
	} {
		t.Setenv(name, value)
	}
	host(t).script(`mkdir "$1/bin" "$1/cli-plugins"; ln -s "$2" "$1/bin/wheelmq"; ln -s "$(command -v docker-compose)" "$1/cli-plugins"
		CGO_ENABLED=0 go build -o "$1/client" ./testdata/client`, e.state, binary)
	e.launch(t)
	if dist == "" {
		host(t).run("make", "-C", checkout, "image", "BINARY="+binary)
		return e
	}
	for _, suffix := range []string{"", "-test", "-rocketmq"} {
		host(t).run("docker", "load", "--input", release{e.dir, e.version + suffix}.file("image.tar"))
	}
	return e
}

func (e *engine) launch(t *testing.T) {
	const networking = `ip route show table all | sed 's/ expires [^ ]*//'; iptables -S; iptables -t nat -S; cat /proc/sys/net/ipv4/ip_forward`
	before := host(t).script(networking)
	cmd := exec.Command(newNamespaces[0], slices.Concat(newNamespaces[1:], []string{"--mount-proc", "bash", "-euc", runEngine, "engine", e.state})...)
	cmd.Stderr = os.Stderr
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		assert.Equal(t, host(t).script(networking), before, "the machine's networking")
		assert.NoError(t, cmd.Process.Kill())
		_ = cmd.Wait() // it was killed
		await.Until(t, "the engine's cgroups to empty", func() bool {
			_, err := host(t).try("find", "/sys/fs/cgroup", "-depth", "-type", "d", "-path", "*/wheelmq-test*", "-delete")
			return err == nil
		})
	})
	host(t).await("docker version", "Server")
	e.enter = []string{"nsenter", "--net", "--target", strconv.Itoa(cmd.Process.Pid)}
}

// host returns a shell on the engine's host, which has no containers or volumes after the test.
func (e *engine) host(t *testing.T) shell {
	s := shell{t, e.enter}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(s.script(`docker ps --all; docker ps --all --quiet | xargs -rn1 docker logs --tail 20`))
		}
		s.script(`docker ps --all --quiet | xargs -r docker rm --force; docker volume ls --quiet | xargs -r docker volume rm; docker network prune --force`)
	})
	return s
}

// clientIn runs the application in a new container on a network.
func (e *engine) clientIn(s shell, network, nameServer string) {
	s.t.Helper()
	s.run("docker", "run", "--rm", "--no-healthcheck", "--network", network, "-v", e.client+":/client", "--entrypoint", "/client", e.image, nameServer)
}

// awaitHealthy waits for the image's health check.
func awaitHealthy(s shell, container string) {
	s.t.Helper()
	s.await("docker inspect --format is-{{.State.Health.Status}} "+container, "is-healthy")
}

func addressOf(s shell, container string) string {
	s.t.Helper()
	return s.run("docker", "inspect", "--format", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", container)
}
