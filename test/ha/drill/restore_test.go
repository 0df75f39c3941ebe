package drill

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/manual"
)

func withBackup(t *testing.T) (url, setting string) {
	url = "file://" + t.TempDir()
	return url, "backupTo=" + url
}

// awaitBackup returns a position before which the backup has every acknowledged message.
func (d *drill) awaitBackup(url string) int {
	d.t.Helper()
	from := d.app.awaitSends()
	d.run("wheelmq send orders marker --key backed-up --in 2h" + patiently)
	d.awaitOutput("rm -rf probe; wheelmq restore "+url+" --to probe; wheelmq timers list --store probe --key backed-up", "backed-up")
	return from
}

func (d *drill) restore(url string, s *server) {
	d.t.Helper()
	step := manual.Page(d.t, "docs/run/backup.md").Section("Restore").Step(2).String()
	d.run(commandIn(d.t, step, "s3://my-bucket/mq", url, "/var/lib/wheelmq", s.store))
}

// restoreGroup follows the procedure for brokers that are stopped. Controllers that are not lost keep their directories.
func (d *drill) restoreGroup(url string, keepControllers bool) {
	d.t.Helper()
	moveAside(d.servers...)
	first := d.servers[0]
	d.restore(url, first)
	for _, s := range d.servers {
		if keepControllers {
			d.run("mkdir -p " + s.store + "; mv " + s.store + ".old/controller " + s.store)
		}
	}
	start(d.servers...)
	if keepControllers {
		d.awaitDiagnosis(first, "have every message")
		d.awaitDiagnosis(first, first.IP+":10911 +slave .*generation")
		d.recoverControllers(first)
	}
}

func TestRestoreAGroup_EmptyServersHaveStarted(t *testing.T) {
	nightly(t)
	url, setting := withBackup(t)
	d := three(t, setting)
	from := d.awaitBackup(url)
	lose(d.servers...)
	d.app.mayLose(from)
	start(d.servers...)
	d.awaitOutput("wheelmq cluster", "elected with an empty store")
	stop(d.servers...)
	d.restoreGroup(url, false)
	d.end()
}

// The group is rolled back although its replicas are intact.
func TestRestoreAGroup_ToAnEarlierState(t *testing.T) {
	nightly(t)
	url, setting := withBackup(t)
	d := three(t, setting)
	from := d.awaitBackup(url)
	at := time.Now()
	d.app.awaitSends()
	d.run("wheelmq timers cancel --topic orders --key order-4711 --yes")
	d.awaitOutput("wheelmq timers list --key order-4711", `(?m)^(0 +in all|no )`)
	d.app.awaitSends()
	stop(d.servers...)
	d.app.mayLose(from)
	d.restoreGroup(fmt.Sprint(url, " --at ", at.UnixMilli()), true)
	d.end()
}

func TestRestoreAGroup_Pair(t *testing.T) {
	nightly(t)
	url, setting := withBackup(t)
	d := plain(t, 2, setting)
	from := d.awaitBackup(url)
	kill(d.servers...)
	d.app.mayLose(from)
	d.restoreGroup(url, false)
	d.awaitOutput("wheelmq cluster", "slave .* yes")
	d.end()
}

func TestSeparateARestoredCopy(t *testing.T) {
	nightly(t)
	url, setting := withBackup(t)
	d := three(t, setting)
	d.awaitBackup(url)
	clone := configureThree(t, d.network, setting)
	// The restored store has the original's users.
	clone.run("cp " + d.dir + "/admin.txt " + d.dir + "/inner.txt .; sed -i '/^in[in]/d' broker.conf; grep '^in[in]' " + d.dir + "/broker.conf >>broker.conf")
	clone.run(`wheelmq context delete three; WHEELMQ_SECRET_KEY=$(cat admin.txt) wheelmq context add three "$A:9876;$B:9876;$C:9876" ` +
		`--access-key admin --tls-ca "$PWD/server.pem"; wheelmq context use three`)
	clone.restore(url, clone.servers[0])
	start(clone.servers...)
	clone.awaitOutput("wheelmq cluster", "restored while another master was writing")

	_, setting = withBackup(t)
	clone.configure(setting)
	for _, s := range []*server{clone.servers[1], clone.servers[2], clone.servers[0]} {
		stop(s)
		start(s)
		clone.awaitOutput("wheelmq cluster", s.IP+":10911 ")
	}
	clone.awaitHealth()
	clone.run("wheelmq send orders sale-999999; wheelmq timers list --key order-4711 | grep order-4711")
	d.end()
}

// commandIn returns the command in a block that the page does not mark as a script.
func commandIn(t *testing.T, text string, fill ...string) string {
	t.Helper()
	match := regexp.MustCompile(`(?m)^ +(wheelmq .*)`).FindStringSubmatch(text)
	require.True(t, match != nil, "no command in %q", text)
	return strings.NewReplacer(fill...).Replace(match[1])
}
