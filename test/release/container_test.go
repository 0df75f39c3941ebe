package release_test

import (
	"crypto/rand"
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

type object = map[string]any

// container is a runc bundle. It has its own network with nothing but loopback.
type container struct {
	t             *testing.T
	dir, id       string
	spec, process object
}

// newContainer starts from runc's default configuration, with the root in dir/rootfs.
func newContainer(t *testing.T, dir string, command ...string) *container {
	c := &container{t: t, dir: dir, id: "wheelmq-" + rand.Text()}
	host(t).script(`cd "$1"; rm -f config.json; runc spec`, dir)
	readJSON(t, dir+"/config.json", &c.spec)
	c.process = c.spec["process"].(object)
	c.process["terminal"], c.process["args"] = false, command
	delete(c.process, "rlimits")
	return c
}

func (c *container) mount(kind, source, destination string, options ...string) {
	mount := object{"type": kind, "source": source, "destination": destination, "options": options}
	c.spec["mounts"] = append(c.spec["mounts"].([]any), mount)
}

func (c *container) runc(args ...string) []string {
	return append([]string{"runc", "--root", c.dir + "/state"}, args...)
}

// command saves the configuration and returns the command that runs the container.
func (c *container) command() *exec.Cmd {
	fixture.Write(c.t, c.dir+"/config.json", string(require.Value(json.Marshal(c.spec))(c.t)))
	c.t.Cleanup(func() { host(c.t).run(c.runc("delete", "--force", c.id)...) })
	return exec.Command("runc", c.runc("run", "--bundle", c.dir, c.id)[1:]...)
}

func (c *container) shell() shell { return shell{c.t, c.runc("exec", c.id)} }

// bootDebian starts systemd in a fresh Debian root without Go, Java or compilers. The directories appear in it
// read-only under /mnt.
func bootDebian(t *testing.T, dirs map[string]string) shell {
	useTools(t, "runc", "debootstrap")
	dir := t.TempDir()
	host(t).run("testdata/debian-root.sh", dir+"/rootfs")
	c := newContainer(t, dir, "/lib/systemd/systemd")
	c.spec["root"].(object)["readonly"] = false
	c.process["env"] = []string{"PATH=/usr/local/bin:/usr/sbin:/usr/bin", "container=runc"}
	c.process["noNewPrivileges"] = false
	// systemd needs CAP_SYS_ADMIN for the unit's sandbox, and write access to the container's own cgroup.
	granted := strings.Fields(`CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_FSETID CAP_KILL CAP_SETGID CAP_SETUID
		CAP_SETPCAP CAP_SYS_CHROOT CAP_SYS_ADMIN CAP_SYS_PTRACE CAP_AUDIT_WRITE`)
	c.process["capabilities"] = object{"bounding": granted, "effective": granted, "permitted": granted}
	var namespaces []object
	for _, kind := range []string{"pid", "network", "ipc", "uts", "mount", "cgroup"} {
		namespaces = append(namespaces, object{"type": kind})
	}
	c.spec["linux"].(object)["namespaces"] = namespaces
	for _, mount := range c.spec["mounts"].([]any) {
		if mount := mount.(object); mount["type"] == "cgroup" {
			mount["options"] = []string{"rw"}
		}
	}
	c.mount("tmpfs", "tmpfs", "/run", "mode=755")
	for name, source := range dirs {
		c.mount("bind", source, "/mnt/"+name, "bind", "ro")
	}
	boot := c.command()
	boot.Args = slices.Insert(boot.Args, len(boot.Args)-1, "--detach")
	require.NoError(t, boot.Run(), "%s", boot)
	root := c.shell()
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(root.try("journalctl", "--lines=30"))
		}
	})
	root.await("systemctl show -p ActiveState multi-user.target", "=active")
	root.script(`test -z "$(command -v go java cc)"`)
	return root
}
