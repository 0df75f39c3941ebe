package drill

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/ha/lab"
	"github.com/wheelmq/wheelmq/test/manual"
)

func diskFull(t *testing.T, section string) manual.Text {
	t.Helper()
	return manual.Page(t, "docs/runbooks/disk-full.md").Section(section)
}

// onSmallDisks runs a drill after it has moved each store to a disk of 100 MiB, where the default thresholds apply.
func onSmallDisks(t *testing.T, follow func(t *testing.T, d *drill, disks map[*server]*lab.Disk), settings ...string) {
	bothSetups(t, func(t *testing.T, d *drill) {
		d.env = append(d.env, "JAVA_OPTS=")
		stop(d.servers...)
		disks := make(map[*server]*lab.Disk)
		for _, s := range d.servers {
			d.run("mkdir disk-" + s.store)
			disks[s] = lab.Mount(t, filepath.Join(d.dir, "disk-"+s.store), 100)
			d.run(fmt.Sprintf("mv %[1]s disk-%[1]s; ln -s disk-%[1]s/%[1]s .", s.store))
		}
		start(d.servers...)
		d.awaitHealth()
		d.app.awaitSends()
		follow(t, d, disks)
		d.end()
	}, append(settings, smallLogFiles, "cleanResourceInterval=500")...)
}

// age backdates the log files that exist. Retention judges a file by the store time of the next file's first record.
func (s *server) age(by time.Duration) {
	const storeTime = 56 // in a record from an IPv4 address
	for _, name := range s.logFiles()[1:] {
		if log := require.Value(os.ReadFile(name))(s.d.t); binary.BigEndian.Uint32(log) != 0 {
			at := binary.BigEndian.Uint64(log[storeTime:]) - uint64(by.Milliseconds())
			overwrite(s.d.t, name, storeTime, binary.BigEndian.AppendUint64(nil, at))
		}
	}
}

func TestDiskFull_OtherFiles(t *testing.T) {
	onSmallDisks(t, func(t *testing.T, d *drill, disks map[*server]*lab.Disk) {
		d.fill(disks, "0", d.servers...)
		d.awaitOutput(diskFull(t, "Diagnosis").Command("doctor"), rejectsSends)
		d.awaitOutput(diskFull(t, "Diagnosis").Command("disk"), "remove other programs' files")
		for _, disk := range disks {
			disk.Free()
		}
		d.awaitOutput(diskFull(t, "Free up disk space").Step(3).Command("doctor"), "all checks passed")
	})
}

// growLog fills most of each disk with log files. Retention may delete them, because the application has consumed its messages there.
func (d *drill) growLog() {
	d.t.Helper()
	d.run("wheelmq topics create bulk; head -c 3000000 /dev/urandom >big")
	d.awaitSuccess("wheelmq send bulk --file big --count 2 --timeout 1m; test $(ls store1/commitlog | wc -l) -ge 8")
	end := d.app.awaitSends()
	await.Until(d.t, "the consumer to catch up", func() bool {
		return d.app.acknowledged(0, end, func(o *order) bool { return !o.received }) == nil
	})
	d.app.mu.Lock()
	defer d.app.mu.Unlock()
	for _, o := range d.app.orders[:end] {
		o.expendable = true
	}
}

// fill fills the servers' disks but for some bytes.
func (d *drill) fill(disks map[*server]*lab.Disk, free string, servers ...*server) {
	d.t.Helper()
	for _, s := range servers {
		disks[s].Fill()
		d.run("truncate -s -" + free + " disk-" + s.store + "/ballast")
	}
}

const rejectsSends = "sends are rejected: the disk"

// change runs a command whose change full slaves may be unable to confirm. A master that is handing over rejects it.
func (d *drill) change(command string) {
	d.t.Helper()
	d.repeat(command, "the change", func(out string, err error) bool { return err == nil || strings.Contains(out, "code 12") })
}

func TestDiskFull_ShorterRetention(t *testing.T) {
	onSmallDisks(t, func(t *testing.T, d *drill, disks map[*server]*lab.Disk) {
		d.growLog()
		for _, s := range d.servers {
			s.age(30 * time.Hour)
		}
		d.fill(disks, "5M", d.servers...)
		d.awaitOutput(diskFull(t, "Diagnosis").Command("doctor"), rejectsSends)
		d.awaitOutput(diskFull(t, "Diagnosis").Command("disk"), "wheelmq config set fileReservedTime=")
		d.change(diskFull(t, "Free up disk space").Command("config set"))
	}, "cleanFileForciblyEnable=false")
}

// parkInFirstFile pins the first log file with a parked message, and returns its ID.
func (d *drill) parkInFirstFile() string {
	d.t.Helper()
	d.run("wheelmq topics create gone; wheelmq send gone m --in 10s; wheelmq topics delete gone --yes")
	return d.awaitOutput("wheelmq parked list", `(\d+) +gone `)
}

func TestDiskFull_SlavesLearnThatAPinHasEnded(t *testing.T) {
	onSmallDisks(t, func(t *testing.T, d *drill, disks map[*server]*lab.Disk) {
		id := d.parkInFirstFile()
		d.growLog()
		_, slaves := d.roles()
		d.fill(disks, "7M", slaves...)
		d.awaitOutput("wheelmq cluster", fmt.Sprintf("(?s)(this slave is still replicating.*){%d}", len(slaves)))
		d.run("wheelmq parked drop " + id)
		d.awaitSuccess("wheelmq cluster")
		for _, disk := range disks {
			disk.Free()
		}
	})
}

func TestDiskFull_SlavesStayFull(t *testing.T) {
	onSmallDisks(t, func(t *testing.T, d *drill, disks map[*server]*lab.Disk) {
		id := d.parkInFirstFile() // slaves without space never learn that it is dropped
		d.growLog()
		master, slaves := d.roles()
		d.fill(disks, "1M", slaves...)
		d.awaitOutput("wheelmq cluster", fmt.Sprintf("(?s)(replication to this slave is suspended.*){%d}", len(slaves)))
		// A full slave stays connected, and copies the master's tables, until it rejects a record.
		for _, s := range slaves {
			d.awaitOutput("wheelmq cluster", s.IP+`:10911 +slave +\d+ +\w+ +\d+ +[1-9]`)
		}

		page := diskFull(t, "Slaves stay full")
		if d.secured {
			d.change(page.Command("config set minInSyncReplicas=1"))
		}
		d.run("wheelmq parked drop " + id)
		d.fill(disks, "5M", master)
		d.awaitOutput("wheelmq disk", `the disk is [78]\d % full`)
		d.app.awaitSends()
		for _, s := range slaves {
			d.awaitOutput("wheelmq cluster", rejectsSends+" of "+s.store)
		}
		for _, s := range slaves {
			id := s.brokerID()
			stop(s)
			d.run("rm -r " + s.store + "/*")
			if d.secured {
				d.replaceDisk(s, master, id)
			} else {
				start(s)
			}
			d.awaitOutput("wheelmq cluster", s.IP+`:10911 +slave +\d+ +yes`)
		}
		if d.secured {
			d.run(page.Command("config set minInSyncReplicas=2"))
		}
		d.run("wheelmq promote " + slaves[0].IP + ":10911") // so the ledger is compared with a new copy
	})
}
