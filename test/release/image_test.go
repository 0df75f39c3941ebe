package release_test

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/suite"
)

// image is an unpacked container image.
type image struct {
	dir    string // holds rootfs
	Config struct {
		Entrypoint, Cmd, Env []string
		User, WorkingDir     string
		Healthcheck          struct{ Test []string }
	}
}

func unpack(t *testing.T, r release) *image { return unpackWithin(t, r, 25) }

func unpackWithin(t *testing.T, r release, megabytes int64) *image {
	archive := r.file("image.tar")
	info, err := os.Stat(archive)
	require.True(t, err == nil && info.Size() < megabytes*1e6, "want an image under %d MB: %+v, %v", megabytes, info, err)
	i := &image{dir: t.TempDir()}
	host(t).script(`cd "$1"; tar -xf "$2"; mkdir rootfs; tar -xpf ./*.tar.gz -C rootfs; mv sha256:* image.json`, i.dir, archive)
	readJSON(t, i.dir+"/image.json", i)
	return i
}

func (i *image) volume() string { return i.dir + "/rootfs/data" }

// container applies the image's configuration, with a read-only root and no capabilities.
func (i *image) container(t *testing.T, args ...string) *container {
	var uid, gid int
	if _, err := fmt.Sscanf(i.Config.User, "%d:%d", &uid, &gid); err != nil || uid == 0 {
		t.Fatalf("user %q: want numeric IDs other than root", i.Config.User)
	}
	c := newContainer(t, i.dir, append(i.Config.Entrypoint, args...)...)
	c.process["user"], c.process["capabilities"] = object{"uid": uid, "gid": gid}, object{}
	c.process["env"], c.process["cwd"] = i.Config.Env, i.Config.WorkingDir
	c.mount("bind", i.volume(), "/data", "bind", "rw")
	return c
}

// A runner starts an image's default command. It returns a shell inside the image and a function that stops it.
type runner func(*testing.T, *image) (inside shell, stop func())

func withRunc(t *testing.T, i *image) (shell, func()) {
	suite.Nightly(t)
	if os.Getuid() != 0 {
		t.Skip("runc needs root")
	}
	useTools(t, "runc")
	if out, err := i.container(t, "version").command().CombinedOutput(); err != nil {
		if strings.Contains(string(out), "not permitted") || strings.Contains(string(out), "cgroup") {
			t.Skipf("this machine runs no containers: %q", out)
		}
		t.Fatalf("%v: %s", err, out)
	}
	c := i.container(t, i.Config.Cmd...)
	return c.shell(), serve(t, c.command())
}

// asRootDirectory needs only user namespaces.
func asRootDirectory(t *testing.T, i *image) (shell, func()) {
	if out, err := host(t).try("unshare", "-rn", "ip", "link", "set", "lo", "up"); err != nil {
		t.Skipf("this machine offers no user namespace with a network: %v: %s", err, out)
	}
	args := []string{"-rn", "sh", "-c", `ip link set lo up && exec unshare "$@"`, "sh",
		"--root", i.dir + "/rootfs", "--wd", i.Config.WorkingDir}
	cmd := exec.Command("unshare", slices.Concat(args, i.Config.Entrypoint, i.Config.Cmd)...)
	stop := serve(t, cmd)
	enter := "env PATH=/usr/bin:/bin nsenter -U -n -r -w --preserve-credentials -t " + strconv.Itoa(cmd.Process.Pid)
	return shell{t, strings.Fields(enter)}, stop
}

// serve starts a server and waits for its ready line. The returned function expects a clean exit on SIGTERM.
func serve(t *testing.T, cmd *exec.Cmd) (stop func()) {
	stderr, began := require.Value(cmd.StderrPipe())(t), time.Now()
	require.NoError(t, cmd.Start())
	kill := func() { cmd.Process.Kill() }
	t.Cleanup(kill)
	defer time.AfterFunc(await.Patience, kill).Stop()
	log := ""
	for lines := bufio.NewScanner(stderr); !strings.Contains(log, "boot success"); log += lines.Text() + "\n" {
		if !lines.Scan() {
			t.Fatalf("the server did not start: %v\n%s", cmd.Wait(), log)
		}
	}
	t.Logf("ready after %s, the runtime included", time.Since(began).Round(time.Millisecond))
	return func() { require.NoError(t, errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()), "stop") }
}

func TestImage(t *testing.T) {
	binary := os.Getenv("WHEELMQ_BIN")
	if runtime.GOOS != "linux" || binary == "" {
		t.Skip("needs Linux and the binary of make build in $WHEELMQ_BIN")
	}
	dir := t.TempDir()
	host(t).script(`CGO_ENABLED=0 go run -C "$1/tools/release/image" . -out "$2" "$3"`, checkout, dir, binary)
	for name, start := range map[string]runner{"runc": withRunc, "root directory": asRootDirectory} {
		t.Run(name, func(t *testing.T) {
			for tag, persistent := range map[string]bool{"dev": true, "dev-test": false} {
				i := unpack(t, release{dir, tag})
				inside, stop := start(t, i)
				inside.run(append(i.Config.Healthcheck.Test[1:], "--timeout", await.Request.String())...)
				inside.fill()
				if persistent {
					stop()
					inside, stop = start(t, i)
				}
				inside.expectFilled()
				stop()
				files := host(t).run("ls", i.volume())
				assert.Equal(t, files != "", persistent, "%s: /data holds %q", tag, files)
			}
		})
	}
}
