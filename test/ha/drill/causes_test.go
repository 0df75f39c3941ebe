package drill

import (
	"fmt"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

const configAdvice = `wheelmq config set \w+=\w+ --broker broker-a`

func TestNoMaster_ServersAreDown(t *testing.T) {
	nightly(t)
	d := three(t)
	master, slaves := d.roles()
	kill(slaves[0])
	d.awaitOutput("wheelmq cluster", slaves[0].IP+":10911 (does not respond|is not connected)")
	kill(master)
	d.awaitOutput("wheelmq cluster", "leader|majority")
	start(master)
	d.app.awaitSends()
	start(slaves[0])
	d.awaitHealth()

	_, slaves = d.roles()
	slaves[0].process.Signal(syscall.SIGSTOP)
	d.awaitOutput("wheelmq cluster", slaves[0].IP+":10911 (does not respond|is not connected)")
	slaves[0].process.Signal(syscall.SIGCONT)
	d.end()
}

func TestNoMaster_SlavesAreRemoved(t *testing.T) {
	nightly(t)
	d := three(t)
	_, slaves := d.roles()
	page := noMaster(t, "Resolution")
	// Only their name servers and controllers keep running.
	for _, s := range slaves {
		stop(s)
		s.command = fmt.Sprintf("wheelmq namesrv -c broker.conf --bind %s --store %s controllerDLegerSelfId=%s", s.IP, s.store, s.controller)
		start(s)
		d.awaitOutput("wheelmq cluster", s.IP+":9877 +(follower|leader)")
	}
	d.awaitOutput("wheelmq cluster", "sends are rejected: 1 of")
	d.run("wheelmq config set " + page.Row("has no slave and rejects").Setting("minInSyncReplicas"))
	d.app.awaitSends()
	d.run("wheelmq config set totalReplicas=1")
	for _, s := range slaves {
		d.run(d.awaitOutput("wheelmq cluster", s.IP+`:10911 (?:does not respond|is not connected).*\n.*(`+forgetAdvice+")"))
	}
	d.end()
}

func TestNoMaster_Pair(t *testing.T) {
	nightly(t)
	d := plain(t, 2, "brokerRole=SYNC_MASTER")
	master, slave := d.servers[0], d.servers[1]
	page := noMaster(t, "Resolution")
	d.awaitOutput("wheelmq doctor", "waits for no slave")
	d.run("wheelmq config set " + page.Row("waits for no slave").Setting("syncReplication"))
	d.repeat("wheelmq doctor", "the end of the finding", func(out string, _ error) bool { return !regexp.MustCompile("waits for no").MatchString(out) })
	kill(slave)
	d.run(d.awaitOutput("wheelmq cluster", configAdvice))
	d.app.awaitSends()
	start(slave)
	d.awaitHealth()

	stop(slave)
	d.awaitOutput("wheelmq cluster", "removed on purpose")
	d.run("wheelmq config set totalReplicas=1")
	stop(master)
	master.command += " -n " + master.IP + ":9876"
	start(master)
	d.end()
}

func TestNoMaster_SplitBrain(t *testing.T) {
	nightly(t)
	d := plain(t, 2)
	master, slave := d.servers[0], d.servers[1]
	from := d.awaitCopy(slave)
	d.network.Cut(master.Host, slave.Host)
	d.run(noMaster(t, "Force a failover").Command("promote", "HOST", slave.IP) + " --timeout 60s")
	d.app.awaitSends()
	d.awaitOutput("wheelmq cluster", "stop[^\n]*"+master.IP)
	stop(master)
	d.app.mayLose(from)
	moveAside(master)
	assert.Contains(t, d.exportOldStore(master), "order-4711")
	d.network.Heal()
	master.rejoinAsSlave()
	d.end()
}

func TestNoMaster_TheMasterKeepsChanging(t *testing.T) {
	nightly(t)
	d := three(t)
	master, others := d.roles()
	master.process.Signal(syscall.SIGSTOP)
	d.awaitOutput("wheelmq cluster", "("+others[0].IP+"|"+others[1].IP+"):10911 +master ")
	master.process.Signal(syscall.SIGCONT)

	d.configure(noMaster(t, "Resolution").Row("keeps changing").Code()[0] + "=300000")
	for _, s := range d.servers {
		d.awaitHealth()
		stop(s)
		start(s)
	}
	d.awaitHealth()
	master, _ = d.roles()
	master.process.Signal(syscall.SIGSTOP)
	time.Sleep(6 * time.Second) // twice the default
	master.process.Signal(syscall.SIGCONT)
	d.awaitHealth()
	after, _ := d.roles()
	assert.Equal(t, after.IP, master.IP, "the master")
	d.end()
}

func TestRejectedBroker_HasWrongSettings(t *testing.T) {
	nightly(t)
	d := three(t)
	_, slaves := d.roles()
	s, command := slaves[0], slaves[0].command
	stop(s)
	s.command = command + " brokerName=broker-x"
	s.exitsWith("broker-x")

	d.spare.command = "wheelmq controller -c broker.conf --bind $D --store store4 controllerDLegerPeers=n1-$D:9877 controllerDLegerSelfId=n1"
	s.command = command + " controllerAddr=$D:9877"
	start(d.spare, s)
	d.awaitOutput(s.on("wheelmq healthcheck --tls-ca server.pem --http "+s.IP+":9878"), "A broker is rejected")
	stop(s)
	s.command = command
	start(s)
	d.end()
}
