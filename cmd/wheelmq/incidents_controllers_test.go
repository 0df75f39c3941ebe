package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// threeServers makes broker-b the master of three servers that are their own controllers. It leaves the steps n1 and n2, which
// start the others again, and "empty n1" and "empty n2", which replace them.
func threeServers(l *incidentLab) {
	addrs := lists.Of(3, func(int) string { return freeport.Addr(l) })
	peers := lists.Of(3, func(i int) string { return fmt.Sprintf("n%d-%s", i, addrs[i]) })
	server := func(l *incidentLab, name, store string) *wheelmq.Instance {
		return l.launch(wheelmq.Config{WithoutNameServer: true, WithController: true}, store,
			"brokerName=broker-b totalReplicas=3 enableControllerInNamesrv=true "+controlledBy(addrs)+
				" controllerDLegerPeers="+strings.Join(peers, ";")+" controllerDLegerSelfId="+name)
	}
	inOrder(sending(""), catchingUp, stoppingMaster)(l) // the broker with messages wins the first election
	l.b = server(l, "n0", l.store)
	for _, name := range []string{"n1", "n2"} {
		store := fixture.MemoryDir(l)
		l.starts[name] = func(l *incidentLab) { l.others[name] = server(l, name, store) }
		l.starts["empty "+name] = func(l *incidentLab) { l.others[name] = server(l, name, fixture.MemoryDir(l)) }
		l.starts[name](l)
	}
	l.await("cluster --json", `"copies": 3`)
	l.awaitSound()
}

// reportingOnce checks that no view lists the effects of an incident beside its cause.
func reportingOnce(l *incidentLab) {
	for _, command := range []string{"doctor", "cluster"} {
		var said string
		assert.True(l, l.poll(func() bool {
			_, said = execute(strings.Fields(command + l.at)...)
			return len(regexp.MustCompile(`(?m)^(ERROR|down|degraded) `).FindAllString(said, -1)) == 1
		}), said)
	}
	assert.Len(l, l.b.Health().Findings, 1)
	assert.Equal(l, len(overviewFinding.FindAllString(l.console("overview"), -1)), 1)
}

// returningForgotten starts a slave that was forgotten while it was down, with its store.
func returningForgotten(l *incidentLab) {
	stoppingSlave(l)
	l.paste(l.awaitFirst("broker-b: ", "^server-down", nil)[1])
	l.slave = l.launch(wheelmq.Config{WithoutNameServer: true}, l.slaveStore,
		"brokerName=broker-b "+controlledBy([]string{l.others["n0"].ControllerAddr()})+" controllerHeartBeatTimeoutMills=8000")
}

// failingOver stops the master, and starts it again when the controller has elected its slave.
func failingOver(l *incidentLab) {
	stoppingMaster(l)
	l.b, l.store, l.slaveStore = l.slave, l.slaveStore, l.store
	l.await("cluster --json", `"writable": true`)
	l.starts["slave"](l)
	l.awaitInSync()
	l.monitor.scrape()
}

// wipingWritePerm sends the request of mqadmin wipeWritePerm.
func wipingWritePerm(l *incidentLab) {
	l.accepted(l.request(l.names.NameServerAddr(), remoting.WipeWritePermOfBroker, "", "brokerName", "broker-b").Code)
}

// addingWritePerm sends the request of the mqadmin command that doctor prints.
func addingWritePerm(l *incidentLab) {
	_, said := execute(strings.Fields("doctor" + l.at)...)
	printed := regexp.MustCompile(`mqadmin addWritePerm -n (\S+) -b (\S+)`).FindStringSubmatch(said)
	require.Len(l, printed, 3, said)
	l.accepted(l.request(printed[1], remoting.AddWritePermOfBroker, "", "brokerName", printed[2]).Code)
}

var _ = addIncidents(map[string]incident{
	"two of three servers are down": {kind: "no-majority", says: "a majority of the controllers is down", realTime: true, healthFollows: true,
		prepare: threeServers, cause: inOrder(stopping("n1"), stopping("n2")),
		mend: inOrder(reportingOnce, starting("n2"), func(l *incidentLab) { l.await("cluster --json", `"writable": true`) }), then: starting("n1")},
	"two of three servers are lost": {kind: "no-majority", says: "a majority of the controllers is down", realTime: true, healthFollows: true,
		prepare: threeServers, cause: inOrder(stopping("n1"), stopping("n2")), paste: true, then: inOrder(starting("empty n1"), starting("empty n2"))},
	"a forgotten broker returns": {kind: "broker-rejected", says: "has messages, but is not a member of broker-b", realTime: true, healthFollows: true,
		alerts:  "WheelMQ_BrokerRejected",
		prepare: inOrder(sending(""), catchingUp, controlled(1, true), (*incidentLab).awaitInSync), cause: returningForgotten,
		mend: inOrder(reportingOnce, func(l *incidentLab) {
			own := l.slave.Health()
			require.Len(l, own.Findings, 1)
			assert.Equal(l, string(own.Findings[0].Kind), "broker-rejected")
			assert.False(l, strings.Contains(own.Parts["network"].Reason, "can reach neither"))
			stoppingSlave(l)
			l.slaveStore = fixture.MemoryDir(l)
		}, starting("slave"), (*incidentLab).awaitInSync)},
	"the only slave that may be elected is lost": {realTime: true, prepare: inOrder(controlled(1, true), running("config set minInSyncReplicas=2")),
		cause: stoppingSlave, mend: func(l *incidentLab) {
			l.paste(l.awaitFirst("1 of the required 2 brokers", "^replication", nil)[1])
			l.await("cluster --json", `"writable": true`)
		}, then: starting("slave")},
	"a removed controller returns with an empty disk": {realTime: true, prepare: threeServers,
		cause: func(l *incidentLab) {
			stopping("n2")(l)
			l.poll(func() bool { // the removal needs a leader
				code, _ := execute(strings.Fields("controller remove n2 -a " + l.b.ControllerAddr() + strings.TrimPrefix(l.at, l.unsigned))...)
				return code == 0
			})
			l.paste(l.awaitFirst("broker-b: ", "^server-down", nil)[1])
		},
		mend: inOrder(starting("empty n2"), func(l *incidentLab) {
			var reason string
			l.poll(func() bool {
				reason = l.others["n2"].Health().Parts["controller"].Reason
				return strings.Contains(reason, "controller add")
			})
			l.paste(reason)
		})},
	"the write permission of the last open group is wiped": {kind: "no-sends", says: "wipeWritePerm", compared: true, twoGroups: true,
		cause: inOrder(running("config set brokerPermission=4 --broker broker-a"), wipingWritePerm),
		mend:  addingWritePerm, then: running("config set brokerPermission=6 --broker broker-a")},
	"the write permission of one group is wiped": {kind: "closed", says: "wipeWritePerm", compared: true, twoGroups: true,
		cause: wipingWritePerm, mend: addingWritePerm},
	"the commit log will expire unread": {kind: "unread-at-risk", says: "because of fileReservedTime", paste: true,
		cause: inOrder(sendingMegabytes, waiting(71*time.Hour), passing(1)), mend: inOrder(joining("*"), committing(9))},
	"a closed lane has a consumer": {kind: "lane", says: "gray of billing is closed", compared: true, paste: true,
		cause: inOrder(running("lanes open billing gray"), func(l *incidentLab) {
			l.accepted(l.call(remoting.HeartBeat, "", `{"clientID":"host@gray","consumerDataSet":[{"groupName":"billing_gray","messageModel":"CLUSTERING",`+
				`"consumeType":"CONSUME_PASSIVELY","subscriptionDataSet":[{"topic":"orders","subString":"*","subVersion":1}]}]}`))
		}, running("lanes close billing gray"))},
})

func TestFindings_OfABrokerThatRestartsWithoutAMajority(t *testing.T) {
	t.Parallel()
	c := startTrio(t)
	_, slave := c.roles()
	for addr, s := range c.servers {
		require.NoError(t, s.cmd.Process.Kill(), addr)
		_, _ = s.cmd.Process.Wait() // its ports must be free
	}
	c.start(slave.Address)
	for command, code := range map[string]int{"cluster": exitDown, "doctor": exitUnreachable} {
		said := string(c.expect(code, "wheelmq controller recover -a", command))
		assert.Len(t, regexp.MustCompile(`(?m)^(ERROR|down|degraded) `).FindAllString(said, -1), 1, said)
	}
}

func TestCluster_MissesAGroupThatOnlyAnotherGroupRemembers(t *testing.T) {
	t.Parallel()
	l := newIncidentLab(t, false)
	inOrder(waitingForKeys, stoppingMaster, stopping("names"))(l)
	l.names = l.serve(fixture.MemoryDir(l), "")
	l.await("cluster", "no broker of broker-b is registered")
	code, said := execute(strings.Fields("cluster" + l.at)...)
	assert.Equal(t, code, exitDown)
	l.paste(regexp.MustCompile(`-> .*`).FindString(said))
	l.awaitSound()
}
