package drill

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/manual"
)

// exitsWith starts a server that must fail, and reads the last line of its log.
func (s *server) exitsWith(lastLine string) {
	s.d.t.Helper()
	start(s)
	assert.Error(s.d.t, s.awaitExit())
	assert.Matches(s.d.t, s.d.run("tail -n 1 "+s.logFile()), lastLine)
}

func TestServerDown_ThreeServers(t *testing.T) {
	nightly(t)
	three(t).breakAServer()
}

func TestServerDown_Pair(t *testing.T) {
	nightly(t)
	plain(t, 2, "brokerRole=SYNC_MASTER", "inSyncReplicas=2").breakAServer()
}

// breakAServer goes through the causes on the page with one slave.
func (d *drill) breakAServer() {
	t := d.t
	page := manual.Page(t, "docs/runbooks/server-down.md")
	diagnosis := page.Section("Diagnosis")
	master, slaves := d.roles()
	s, command, id := slaves[0], slaves[0].command, slaves[0].brokerID()
	check, log := diagnosis.Command("store check", "wheelmq-data", s.store), s.store+"/commitlog/00000000000000000000"
	confirm := func() {
		t.Helper()
		d.awaitHealth()
		d.awaitSuccess(s.on(page.Section("Resolution").Step(2).Command("healthcheck")))
	}

	t.Log("a crash in the middle of a write")
	kill(s)
	end := d.awaitOutput(check, `the log ends at (\d+)`)
	d.run("head -c 60 " + log + " | dd of=" + log + " bs=1 conv=notrunc seek=" + end)
	d.awaitOutput(diagnosis.Step(1).Command("doctor"), "nothing is listening at "+s.IP+"|"+s.IP+".* does not respond")
	d.run(diagnosis.Command("config print") + " " + diagnosis.Step(3).Setting("controllerDLegerSelfId"))
	d.awaitOutput(check, "left over")
	start(s)
	confirm()

	t.Log("ports, a store, settings and permissions")
	twin := &server{Host: s.Host, d: d, store: "twin", command: command + " --store other"}
	twin.exitsWith("address already in use")
	twin.command = "wheelmq serve --free-ports --bind " + s.IP + " --store " + s.store
	twin.exitsWith("in use|locked|another")
	stop(s)
	s.command = command + ` 'flushDiskType="SYNC_FLUSH"'`
	s.exitsWith("flushDiskType")
	s.command = command + ` 'fileReservedTime=${HOURS}'`
	s.exitsWith("fileReservedTime")
	s.command = "setpriv --bounding-set -dac_override " + command
	d.run("chmod -R a-w " + s.store)
	s.exitsWith("permission denied|not writable")
	d.run("chmod -R u+w " + s.store)
	s.command = command + " flushDiskTyp=SYNC_FLUSH"
	start(s)
	d.awaitOutput("wheelmq doctor --json", "setting-ignored")
	stop(s)

	t.Log("another directory")
	s.command = command + " --store elsewhere"
	start(s)
	d.awaitOutput("wheelmq cluster", s.IP+":10911 +slave .* yes ")
	stop(s)
	s.command = command
	start(s)
	d.awaitOutput("wheelmq cluster", `broker-a +`+id+" +"+s.IP+":10911 +slave .* yes ")
	d.forgetAsAdvised()
	confirm()

	t.Log("damage that prevents the start")
	stop(s)
	d.run("mv " + log + " " + s.store + "/commitlog/00000000000000000007")
	d.awaitOutput(check, "damage")
	s.exitsWith("commitlog")
	moveAside(s)
	if d.secured {
		d.replaceDisk(s, master, id)
	} else {
		start(s)
	}
	confirm()
	d.end()
}
