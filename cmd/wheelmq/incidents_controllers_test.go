package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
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

// mqadmin runs in a process of its own, because it takes its user only from the environment or a file.
func (l *incidentLab) mqadmin(line string) {
	cmd := commandLine(l.T, shellWords(line)...)
	cmd.Env = append(cmd.Env, accessKeyEnv+"=root", secretKeyEnv+"=hush")
	said, err := cmd.CombinedOutput()
	require.NoError(l, err, "%s: %s", line, said)
}

func wipingWritePerm(l *incidentLab) {
	l.mqadmin("mqadmin wipeWritePerm -b broker-b -n " + l.names.NameServerAddr())
}

func addingWritePerm(l *incidentLab) { l.mqadmin(l.awaitAdvice(`mqadmin addWritePerm .*`)) }

// forcing runs the forced promotion that doctor prints, also if it is not the advice of the first finding.
func forcing(l *incidentLab) { l.paste(l.awaitAdvice(`wheelmq promote --force.*`)) }

// losingTheOnlyCopy leaves a slave that has missed a message.
func losingTheOnlyCopy(l *incidentLab) {
	stoppingSlave(l)
	l.dial("root", "hush")
	await.Until(l, "a send without the slave", func() bool { return l.send("", "x").Code == remoting.Success })
	inOrder(stoppingMaster, starting("slave"))(l)
}

// restartingWithATail restarts a master that has delivered a timer since its slave stopped.
func restartingWithATail(l *incidentLab) {
	stall := require.Value(l.b.Control().AddFault(fault.Rule{SchedulerStalled: true}))(l) // the timer must not overtake the stop
	inOrder(dialing("root", "hush"), sending("TIMER_DELAY_SEC:1"), stoppingSlave)(l)
	log := l.b.Control().Broker().Store()
	end := log.LogEnd()
	stall.Remove()
	await.Until(l, "the delivery", func() bool { return log.LogEnd() > end })
	l.restart(controlledBy([]string{l.others["n0"].ControllerAddr()}))
}

// sendingLite sends to a lite topic that a member of agents has subscribed to.
func sendingLite(l *incidentLab) {
	(&liteMember{l.T, l.conn, "agents"}).subscribe("ann")
	l.produce("chats", 0, 1, "__LITE_TOPIC:ann")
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
	"the only broker with every message is lost": {kind: "no-master", says: "broker-b has no master", realTime: true, compared: true,
		twoGroups: true, slow: true, prepare: inOrder(controlled(1, true), (*incidentLab).awaitInSync), cause: losingTheOnlyCopy, mend: forcing,
		then: func(l *incidentLab) {
			l.b, l.slave = l.slave, nil
			l.paste(l.awaitFirst("broker-b: ", "^server-down", nil)[1])
		}},
	"a master restarts with messages that its lost slave lacks": {realTime: true, slow: true,
		prepare: inOrder(controlled(1, true), (*incidentLab).awaitInSync, running("config set minInSyncReplicas=2")), cause: restartingWithATail,
		mend: inOrder(forcing, dialing("root", "hush"), func(l *incidentLab) { l.accepted(l.pull("billing")) }),
		then: inOrder(starting("slave"), catchingUp)},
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
	"a lite topic will expire with the commit log": {kind: "unread-at-risk", says: "agents in chats", pastes: "config set", then: starting("topic"),
		cause: inOrder(running("config set fileReservedTime=1", "topics create chats -q 1 --type lite --set reserve.time=1h",
			"groups create agents --lite-parent chats --set expected.offline=true"), sendingLite, passing(40)),
		mend: func(l *incidentLab) {
			both := l.awaitAdvice(`wheelmq config set .* and then wheelmq topics set .*`)
			l.starts["topic"] = func(l *incidentLab) { l.paste(both) }
		}},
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
