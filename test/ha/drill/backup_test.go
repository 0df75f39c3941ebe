package drill

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/manual"
)

func backupBehind(t *testing.T, section string) manual.Text {
	t.Helper()
	return manual.Page(t, "docs/runbooks/backup-behind.md").Section(section)
}

// A staging server restores the backup while production cannot reach it, and so takes it over.
func TestReinstateAReplacedServer(t *testing.T) {
	nightly(t)
	for name, setUp := range setups {
		t.Run(name, func(t *testing.T) {
			url, setting := withBackup(t)
			d := setUp(t, setting)
			d.awaitBackup(url)
			bucket, staging := strings.TrimPrefix(url, "file://"), d.spare
			d.run(fmt.Sprintf("mv %[1]s %[1]s.moved", bucket))
			d.awaitOutput(backupBehind(t, "Diagnosis").Command("doctor"), `the backup is \d+ s behind`)
			d.restore(url+".moved", staging)
			staging.command = "wheelmq serve --store " + staging.store + " --bind " + staging.IP + " " + setting + ".moved"
			start(staging)
			d.awaitSuccess("wheelmq send orders staging --server " + staging.IP + ":9876")
			d.run(fmt.Sprintf("ln -s %[1]s.moved %[1]s", bucket))
			page := backupBehind(t, "A restored copy has replaced the server")
			d.awaitOutput("wheelmq cluster", page.Code()[0])

			stop(staging)
			staging.process = nil
			table := d.awaitOutput(page.Step(2).Command("cluster"), fmt.Sprintf("(?s)((?:.*:10911 +slave +\\d.*?\n){%d})", len(d.servers)))
			d.run(page.Step(2).Command("promote", "HOST:PORT", furthest(t, table)))
			d.awaitBackup(url)
			d.run(backupBehind(t, "Resolution").Step(3).Command("--check", "URL", url))
			if d.secured {
				d.returnToControllers(0)
				d.endWithFailover()
			} else {
				d.end()
			}
		})
	}
}

// furthest returns the address with the highest EPOCH, and then LOG END, in the output of wheelmq cluster.
func furthest(t *testing.T, table string) string {
	t.Helper()
	rows := regexp.MustCompile(`(\S+:10911) +slave +(\d+) .*(?:yes|no) +(\d+) `).FindAllStringSubmatch(table, -1)
	require.True(t, rows != nil, "no broker in %q", table)
	rank := func(row []string) []int {
		return []int{require.Value(strconv.Atoi(row[2]))(t), require.Value(strconv.Atoi(row[3]))(t)}
	}
	return slices.MaxFunc(rows, func(a, b []string) int { return slices.Compare(rank(a), rank(b)) })[1]
}
