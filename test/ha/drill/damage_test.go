package drill

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/manual"
)

func damage(t *testing.T, section string) manual.Text {
	t.Helper()
	return manual.Page(t, "docs/runbooks/damage.md").Section(section)
}

var setups = map[string]func(t *testing.T, settings ...string) *drill{
	"three": three,
	"pair":  func(t *testing.T, settings ...string) *drill { return plain(t, 2, settings...) },
}

// bothSetups runs a nightly drill on the three servers and on a pair.
func bothSetups(t *testing.T, follow func(t *testing.T, d *drill), settings ...string) {
	nightly(t)
	for name, setUp := range setups {
		t.Run(name, func(t *testing.T) { follow(t, setUp(t, settings...)) })
	}
}

const smallLogFiles = "mappedFileSizeCommitLog=8388608"

func (s *server) logFiles() []string {
	return require.Value(filepath.Glob(filepath.Join(s.d.dir, s.store, "commitlog", "0*")))(s.d.t)
}

// overwrite changes a file in place, as a disk does.
func overwrite(t *testing.T, name string, offset int, with []byte) {
	t.Helper()
	f := require.Value(os.OpenFile(name, os.O_WRONLY, 0))(t)
	require.Value(f.WriteAt(with, int64(offset)))(t)
	require.NoError(t, f.Close())
}

// zero overwrites the first log file from a message's body on.
func (s *server) zero(body string, length int) {
	t, name := s.d.t, s.logFiles()[0]
	t.Helper()
	log := require.Value(os.ReadFile(name))(t)
	at := bytes.Index(log, []byte(body))
	require.AtLeast(t, at, 0, "the offset of %s on %s", body, s.IP)
	overwrite(t, name, at, make([]byte, min(length, len(log)-at)))
}

// unread returns an acknowledged message that every server has, and that waits for the paused consumer.
func (d *drill) unread() string {
	d.t.Helper()
	d.run("wheelmq groups pause billing")
	from := d.app.awaitSends()
	body := d.app.acknowledged(from, d.app.awaitSends(), func(o *order) bool { return o.due.IsZero() })[0]
	for _, s := range d.servers {
		d.awaitSuccess("grep -q " + body + " " + s.logFiles()[0])
	}
	return body
}

func TestCorruptRecord_AReplicaRepairsIt(t *testing.T) {
	bothSetups(t, func(t *testing.T, d *drill) {
		master, slaves := d.roles()
		master.zero(d.unread(), 4)
		slaves[0].zero(d.unread(), 4)
		_, _ = d.try(damage(t, "Diagnosis").Command("scrub")) // its exit code depends on how soon the repair comes
		d.awaitOutput(damage(t, "Resolution").Step(3).Command("scrub"), "(?s)1 found, 1 repaired.*1 found, 1 repaired")
		d.run(damage(t, "Resolution").Step(3).Command("scrub"))
		d.run("wheelmq groups resume billing")
		d.end()
	}, smallLogFiles)
}

func TestCorruptRecord_OnlyTheBackupHasIt(t *testing.T) {
	nightly(t)
	url, setting := withBackup(t)
	d := three(t, setting, smallLogFiles)
	body := d.unread()
	d.awaitBackup(url)
	for _, s := range d.servers {
		s.zero(body, 4)
	}
	out, err := d.try(damage(t, "Diagnosis").Command("scrub"))
	assert.Error(t, err, "the scrub")

	page := damage(t, "Copy a message from the backup")
	d.run(page.Command("export", "URL", url))
	withheld := regexp.MustCompile(`withheld: +offset (\d+) in queue (\d+)`).FindStringSubmatch(out)
	require.True(t, withheld != nil, "the scrub lists no record")
	d.run(`sed -i '/"queueId":` + withheld[2] + `,"queueOffset":` + withheld[1] + `,/!d' orders.jsonl`)
	d.run(page.Command("import"))
	d.run("wheelmq groups resume billing")
	d.app.compare()
}

// A master that starts with a part of its log serves without the rest, unless a slave has taken over.
func TestLostLog(t *testing.T) {
	for name, lose := range map[string]func(master *server, last string){
		"end":   func(master *server, last string) { master.zero(last, 8<<20) },
		"whole": func(master *server, _ string) { master.d.run("rm -r " + master.store + "/commitlog") },
	} {
		t.Run(name, func(t *testing.T) {
			bothSetups(t, func(t *testing.T, d *drill) {
				master, slaves := d.roles()
				last := d.unread()
				kill(master)
				lose(master, last)
				page := damage(t, "Lost commit log")
				if d.secured {
					d.awaitOutput(page.Step(2).Command("cluster"), "("+slaves[0].IP+"|"+slaves[1].IP+"):10911 +master ")
				} else {
					d.awaitOutput(page.Step(2).Command("cluster"), "no master")
					d.run(page.Step(2).Command("promote", "HOST", slaves[0].IP))
				}
				if name == "whole" {
					d.run("rm " + master.store + "/" + page.Step(3).Code()[0])
				}
				start(master)
				d.awaitOutput("wheelmq cluster", master.IP+`:10911 +slave +\d+ +yes`)
				d.run("wheelmq groups resume billing")
				d.run("wheelmq promote " + master.IP + ":10911") // so the ledger is compared with the repaired log
				d.end()
			}, smallLogFiles, "brokerRole=SYNC_MASTER", "syncReplication=ANY_SLAVE")
		})
	}
}
