package drill

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/ha/lab"
	"github.com/wheelmq/wheelmq/test/manual"
	"github.com/wheelmq/wheelmq/test/peer"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "4") // the drills mostly wait; the flag exists
	goclient.Quiet()
	fixture.RaiseDiskRatios()
	lab.Main(m, func() error {
		bin, err := peer.Binary()
		if err != nil {
			return err
		}
		return os.Setenv("WHEELMQ_BIN", bin)
	})
}

// A drill is an installation and the shell of its operator.
type drill struct {
	t       *testing.T
	network *lab.Network
	dir     string
	env     []string
	servers []*server
	// spare is a machine at the second site.
	spare *server
	// secured means that the servers require TLS and a user.
	secured bool
	app     *application
}

// A server has a host of its own, so it uses the ports that the pages print.
type server struct {
	*lab.Host
	d                          *drill
	store, command, controller string
	process                    *lab.Process
}

func newDrill(t *testing.T, network *lab.Network, servers int) *drill {
	t.Helper()
	d := &drill{t: t, network: network, dir: t.TempDir()}
	require.NoError(t, os.Symlink(require.Value(peer.Binary())(t), filepath.Join(d.dir, "wheelmq")))
	d.env = []string{"PATH=" + d.dir + ":" + os.Getenv("PATH"), "WHEELMQ_CONTEXTS_FILE=" + filepath.Join(d.dir, "contexts.json"),
		"WHEELMQ_CONTEXT=", "NAMESRV_ADDR=", "HOME=" + d.dir}
	var all []*server
	for i := range servers + 1 {
		s := &server{Host: network.AddHost(), d: d, store: fmt.Sprint("store", i+1), controller: fmt.Sprint("n", i+1)}
		d.env = append(d.env, fmt.Sprintf("%c=%s", 'A'+i, s.IP))
		all = append(all, s)
	}
	d.servers, d.spare = all[:servers], all[servers]
	t.Cleanup(func() {
		for _, s := range all {
			if log, err := os.ReadFile(s.logFile()); err == nil && t.Failed() {
				t.Logf("the log of %s:\n%s", s.IP, peer.LastLines(string(log)))
			}
		}
	})
	return d
}

// configureThree follows the replication guide up to the start of the servers.
func configureThree(t *testing.T, network *lab.Network, settings ...string) *drill {
	t.Helper()
	d := newDrill(t, network, 3)
	d.secured = true
	guide := manual.Page(t, "docs/run/replication.md").Section("Set up three servers")
	for _, code := range guide.Code("A=127.0.0.1 B=127.0.0.2 C=127.0.0.3", "", "IP:$C", "IP:$C,IP:$D") {
		switch {
		case strings.Contains(code, "openssl req"), strings.Contains(code, "cat > broker.conf"):
			d.run(code)
		case strings.Contains(code, "wheelmq context add"):
			d.run(regexp.MustCompile(`(?m)^until .*`).ReplaceAllString(code, ""))
		}
	}
	d.configure(settings...)
	for _, s := range d.servers {
		s.command, _, _ = strings.Cut(guide.Command("--store "+s.store), " 2>")
	}
	return d
}

// three starts the recommended servers and the application.
func three(t *testing.T, settings ...string) *drill {
	t.Helper()
	d := configureThree(t, lab.NewNetwork(t), settings...)
	start(d.servers...)
	d.awaitHealth()
	d.startApplication()
	return d
}

// plain starts a master and slaves without controllers, users or TLS, and the application.
func plain(t *testing.T, servers int, settings ...string) *drill {
	t.Helper()
	d := newDrill(t, lab.NewNetwork(t), servers)
	addrs := strings.Join(nameServers(d.servers), ";")
	d.configure(append(settings, "brokerName=broker-a", "namesrvAddr="+addrs)...)
	d.run("wheelmq context add plain '" + addrs + "' && wheelmq context use plain")
	for i, s := range d.servers {
		s.command = "wheelmq serve -c broker.conf --bind " + s.IP + " --store " + s.store
		if i > 0 {
			s.command += fmt.Sprint(" brokerRole=SLAVE brokerId=", i)
		}
	}
	start(d.servers...)
	d.awaitOutput("wheelmq cluster", fmt.Sprintf(`(?s)( yes .*){%d}`, servers))
	d.awaitHealth()
	d.startApplication()
	return d
}

// configure adds lines to the shared file, in place of those with the same keys.
func (d *drill) configure(settings ...string) {
	d.t.Helper()
	d.run("touch broker.conf")
	for _, setting := range settings {
		key, _, _ := strings.Cut(setting, "=")
		d.run(fmt.Sprintf(`sed -i '/^%s=/d' broker.conf; echo "%s" >>broker.conf`, key, setting))
	}
}

func nameServers(servers []*server) (addrs []string) {
	for _, s := range servers {
		addrs = append(addrs, s.IP+":9876")
	}
	return addrs
}

func (d *drill) shell(command string) (string, error) {
	ctx, cancel := context.WithTimeout(d.t.Context(), 2*await.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-ec", command)
	cmd.Dir, cmd.Env, cmd.WaitDelay = d.dir, append(os.Environ(), d.env...), time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (d *drill) record(command, out string, err error) {
	d.t.Helper()
	if err != nil {
		out += "[" + err.Error() + "]"
	}
	d.t.Logf("%s $ %s\n%s", time.Now().Format(time.TimeOnly), command, out)
}

// try runs a command once, and adds it to the test's log.
func (d *drill) try(command string) (string, error) {
	d.t.Helper()
	out, err := d.shell(command)
	d.record(command, out, err)
	return out, err
}

// run runs a command that must succeed at once.
func (d *drill) run(command string) string {
	d.t.Helper()
	out, err := d.try(command)
	require.NoError(d.t, err, command)
	return out
}

// repeat runs a command until its result is the wanted one. It is for diagnoses: a step that changes something gets one attempt.
func (d *drill) repeat(command, what string, ok func(out string, err error) bool) string {
	d.t.Helper()
	for deadline := time.Now().Add(await.Patience); ; time.Sleep(time.Second) {
		out, err := d.shell(command)
		if done := ok(out, err); done || time.Now().After(deadline) {
			d.record(command, out, err)
			require.True(d.t, done, "waited in vain for %s", what)
			return out
		}
	}
}

func (d *drill) awaitSuccess(command string) string {
	d.t.Helper()
	return d.repeat(command, "exit code 0", func(_ string, err error) bool { return err == nil })
}

func (d *drill) awaitHealth() string {
	d.t.Helper()
	return d.awaitSuccess("wheelmq cluster")
}

// awaitOutput returns the pattern's last group, or else the match.
func (d *drill) awaitOutput(command, pattern string) string {
	d.t.Helper()
	wanted := regexp.MustCompile(pattern)
	match := wanted.FindStringSubmatch(d.repeat(command, pattern, func(out string, _ error) bool { return wanted.MatchString(out) }))
	return match[len(match)-1]
}

// roles returns the master and the other servers of the first site.
func (d *drill) roles() (master *server, others []*server) {
	d.t.Helper()
	ip := d.awaitOutput("wheelmq cluster", `([\d.]+):10911 +master `)
	i := slices.IndexFunc(d.servers, func(s *server) bool { return s.IP == ip })
	require.AtLeast(d.t, i, 0, "the master's index")
	return d.servers[i], slices.Delete(slices.Clone(d.servers), i, i+1)
}

func (s *server) brokerID() string {
	s.d.t.Helper()
	return s.d.awaitOutput("wheelmq cluster", `broker-a +(\d+) +`+s.IP+":10911")
}

// on returns a command that runs on the machine of a running server.
func (s *server) on(command string) string {
	return fmt.Sprintf("nsenter --net=/proc/%d/ns/net %s", s.process.PID(), command)
}

func (s *server) logFile() string { return filepath.Join(s.d.dir, s.store+".log") }

func start(servers ...*server) {
	for _, s := range servers {
		s.process = s.Start(s.d.dir, s.logFile(), slices.Concat([]string{"env"}, s.d.env, []string{"bash", "-c", "exec " + s.command})...)
	}
}

// stop shuts servers down one after the other.
func stop(servers ...*server) {
	for _, s := range servers {
		s.process.Signal(syscall.SIGTERM)
		require.NoError(s.d.t, s.awaitExit(), "the exit of %s", s.IP)
	}
}

func (s *server) awaitExit() (err error) {
	s.d.t.Helper()
	await.Until(s.d.t, "the exit of "+s.IP, func() (ended bool) {
		ended, err = s.process.Ended()
		return ended
	})
	return err
}

// kill ends servers at the same instant.
func kill(servers ...*server) {
	for _, s := range servers {
		s.process.Signal(syscall.SIGSTOP)
	}
	for _, s := range servers {
		s.process.Kill()
	}
}

// lose kills servers and takes their disks away.
func lose(servers ...*server) {
	kill(servers...)
	moveAside(servers...)
}

func moveAside(servers ...*server) {
	for _, s := range servers {
		s.d.run(fmt.Sprintf("rm -rf %[1]s.old; mv %[1]s %[1]s.old", s.store))
	}
}

func hosts(servers ...*server) (all []*lab.Host) {
	for _, s := range servers {
		all = append(all, s.Host)
	}
	return all
}
