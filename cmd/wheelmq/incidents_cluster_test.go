package main

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/kernel"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// controlled puts broker-b under n controllers, named n0 and so on, and gives it a slave if asked to.
func controlled(n int, slave bool) step {
	return func(l *incidentLab) {
		addrs := lists.Of(n, func(int) string { return freeport.Addr(l) })
		peers := lists.Of(n, func(i int) string { return fmt.Sprintf("n%d-%s", i, addrs[i]) })
		for i := range n {
			store, name := fixture.MemoryDir(l), fmt.Sprint("n", i)
			l.starts[name] = func(l *incidentLab) {
				l.others[name] = l.launch(wheelmq.Config{WithoutBroker: true, WithoutNameServer: true, WithController: true}, store,
					"controllerDLegerPeers="+strings.Join(peers, ";")+" controllerDLegerSelfId="+name)
			}
			l.starts[name](l)
		}
		settings := controlledBy(addrs)
		l.restart(settings)
		if slave {
			l.starts["slave"] = func(l *incidentLab) { l.slave = l.serve(l.slaveStore, "brokerName=broker-b "+settings) }
			l.starts["slave"](l)
		}
		l.awaitSound()
	}
}

// controlledBy returns settings with a timeout that a slow machine does not reach.
func controlledBy(addrs []string) string {
	return "enableControllerMode=true controllerHeartBeatTimeoutMills=30000 controllerAddr=" + strings.Join(addrs, ";")
}

// synchronous adds a slave, and makes the master wait for it by a setting of the group.
func synchronous(setting string) step {
	return inOrder((*incidentLab).addSlave, running("config set "+setting), restarting("brokerRole=SYNC_MASTER slaveTimeout=150"),
		(*incidentLab).awaitInSync)
}

// linkedSlave adds a slave whose link carries only so many bytes a second from the step "congestion" to the step "repair".
func linkedSlave(role, shared string, bytesPerSecond int) step {
	return func(l *incidentLab) {
		var congested atomic.Bool
		l.starts["congestion"] = func(*incidentLab) { congested.Store(true) }
		l.starts["repair"] = func(*incidentLab) { congested.Store(false) }
		port := freePort(l.T)
		l.restart("brokerRole=" + role + " haListenPort=" + port + " " + shared)
		link := require.Value(net.Listen("tcp", "127.0.0.1:0"))(l)
		l.Cleanup(func() { _ = link.Close() })
		go relayTo(link, "127.0.0.1:"+port, func(far net.Conn) io.Writer { return far }, func(bytes int) {
			if congested.Load() {
				time.Sleep(time.Duration(bytes) * time.Second / time.Duration(bytesPerSecond))
			}
		})
		l.slave = l.serve(l.slaveStore, "brokerName=broker-b brokerRole=SLAVE brokerId=1 haMasterAddress="+link.Addr().String()+" "+shared)
		l.awaitInSync()
	}
}

// behindFirewall adds broker-a behind a relay, which closes the connections of broker-b from the step "block" to the step "repair".
func behindFirewall(l *incidentLab) {
	var blocks atomic.Bool
	l.starts["block"] = func(*incidentLab) { blocks.Store(true) }
	l.starts["repair"] = func(*incidentLab) { blocks.Store(false) }
	link := require.Value(net.Listen("tcp", "127.0.0.1:0"))(l)
	l.Cleanup(func() { _ = link.Close() })
	// The two users have changed places, so that only broker-b signs as inner.
	l.a = l.serve(fixture.MemoryDir(l), "brokerName=broker-a advertise="+link.Addr().String()+
		` initAuthenticationUser={"username":"inner","password":"hush-inner"} innerClientAuthenticationCredentials={"accessKey":"root","secretKey":"hush"}`)
	go relayTo(link, l.a.BrokerAddr(), func(far net.Conn) io.Writer { return firewall{far, &blocks} }, func(int) {})
	l.await("cluster", link.Addr().String())
	l.furnish()
	l.awaitSound()
}

// A firewall recognizes broker-b by its user, because the operator's commands come from the same host.
type firewall struct {
	far    io.Writer
	blocks *atomic.Bool
}

func (f firewall) Write(data []byte) (int, error) {
	if f.blocks.Load() && bytes.Contains(data, []byte("inner")) {
		return 0, net.ErrClosed
	}
	return f.far.Write(data)
}

// relayTo connects a listener's clients to an address. It writes there through filter, and calls carry before it passes on a response.
func relayTo(link net.Listener, addr string, filter func(far net.Conn) io.Writer, carry func(bytes int)) {
	for {
		near, err := link.Accept()
		if err != nil {
			return
		}
		go func() {
			defer near.Close()
			far, err := net.Dial("tcp", addr)
			if err != nil {
				return
			}
			go func() {
				_, _ = io.Copy(filter(far), near)
				_ = far.Close()
			}()
			for buffer := make([]byte, 4096); err == nil; {
				var n int
				if n, err = far.Read(buffer); err == nil {
					carry(n)
					_, err = near.Write(buffer[:n])
				}
			}
		}()
	}
}

func starting(name string) step { return func(l *incidentLab) { l.starts[name](l) } }
func stopping(name string) step { return func(l *incidentLab) { l.stop(l.servers()[name]) } }

// stoppingFollower stops a controller that does not lead, and no longer scrapes it.
func stoppingFollower(l *incidentLab) {
	for name, s := range l.others {
		if strings.Contains(l.fetch(s, http.MethodGet, "/metrics", ""), "wheelmq_controller_leader 0") {
			l.stop(s)
			delete(l.others, name)
			return
		}
	}
	l.Fatal("no controller follows")
}

// floodingWorkers makes each administrative worker wait until the mend, and fills their queue.
func floodingWorkers(l *incidentLab) {
	released := make(chan struct{})
	l.starts["workers"] = func(*incidentLab) { close(released) }
	l.b.Control().Broker().OnConfigChange(func(_, _ *config.Config) {
		select {
		case <-released:
		case <-l.Context().Done():
		}
	})
	for range 100 {
		require.NoError(l, l.conn.Notify(l.Context(), remoting.UpdateBrokerConfig, nil, []byte("fileReservedTime=99")))
	}
	for range 10_000 {
		require.NoError(l, l.conn.Notify(l.Context(), remoting.GetAllMessageRequestMode, nil, nil))
	}
}

// refusedCallEnv makes a server in another process behave as if the kernel had refused a call. In this process, that would last
// for all tests. test/release installs a real filter.
const refusedCallEnv = "WHEELMQ_TEST_REFUSED_CALL"

func init() {
	if os.Getenv(refusedCallEnv) != "" {
		kernel.Fadvise.Note(syscall.EPERM)
	}
}

// sandboxing runs broker-b in a process of its own.
func sandboxing(l *incidentLab) {
	l.stop(l.b)
	cmd := commandLine(l.T, append([]string{"broker", "-n", l.names.NameServerAddr(), "--store", l.store, "brokerName=broker-b"},
		strings.Fields(labSettings)...)...)
	cmd.Env = append(cmd.Env, refusedCallEnv+"=1")
	s := startCommand(l.T, cmd)
	l.starts["outside"] = inOrder(func(l *incidentLab) { s.stop(l.T) }, restarting(""))
}

var _ = addIncidents(map[string]incident{
	"a slave in a controlled group is down": {kind: "server-down", says: "broker-b: ", realTime: true, compared: true, alerts: "WheelMQ_SlaveLost",
		prepare: controlled(1, true), cause: stoppingSlave, mend: starting("slave")},
	"a slave in a controlled group was removed": {kind: "server-down", says: "broker-b: ", realTime: true, compared: true, alerts: "WheelMQ_SlaveLost",
		prepare: controlled(1, true), cause: inOrder(stoppingSlave, func(l *incidentLab) { l.slave = nil }), pastes: "controller forget"},
	"the only controller is down": {kind: "controllers", says: "controller", realTime: true, compared: true, alerts: "WheelMQ_NoController",
		prepare: controlled(1, false), cause: stopping("n0"), mend: starting("n0")},
	"one of three controllers is down": {kind: "controllers", says: "controller", realTime: true, compared: true, alerts: "WheelMQ_ControllerSilent",
		prepare: controlled(3, false), cause: stoppingFollower, paste: true,
		then: func(l *incidentLab) {
			l.awaitFirst("does not respond", "^controllers", nil)
			l.expect(exitDegraded, "remove it from controllerAddr", "cluster")
			left := lists.Map(slices.Collect(maps.Values(l.others)), (*wheelmq.Instance).ControllerAddr)
			l.restart(controlledBy(left))
		}},
	"a slave's link is slow": {kind: "replication", says: "behind", realTime: true, slow: true, alerts: "WheelMQ_SlaveBehind WheelMQ_SlaveNotInSync",
		prepare: inOrder(linkedSlave("ASYNC_MASTER", "", 20_000), dialing("root", "hush")),
		cause:   inOrder(starting("congestion"), sendingMegabytes, catchingUp), mend: starting("repair"), healthFollows: true},
	"a synchronous slave is lost": {kind: "replication", says: "sends are timing out", realTime: true, alerts: "WheelMQ_SlaveLost",
		prepare: synchronous("inSyncReplicas=2"),
		cause:   stoppingSlave, again: func(l *incidentLab) { l.send("", "x") }, pastes: "config set inSyncReplicas",
		then:       inOrder(restarting(""), (*incidentLab).addSlave, dialing("root", "hush")),
		afterwards: inOrder(sending(""), catchingUp)},
	"a synchronous slave's link is slow": {alerts: "WheelMQ_SendsSlow", realTime: true,
		prepare: inOrder(linkedSlave("SYNC_MASTER", "inSyncReplicas=2", 1000), dialing("root", "hush")),
		cause:   starting("congestion"), again: func(l *incidentLab) { l.send("", strings.Repeat("x", 100)) },
		mend: inOrder(starting("repair"), (*incidentLab).awaitInSync), afterwards: sending("")},
	"the slave of a RocketMQ 4 pair is lost": {kind: "replication", says: "SLAVE_NOT_AVAILABLE", realTime: true,
		prepare: synchronous("syncReplication=ANY_SLAVE"),
		cause:   stoppingSlave, pastes: "config set syncReplication",
		then: inOrder(restarting(""), (*incidentLab).addSlave, dialing("root", "hush"))},
	"a SYNC_MASTER waits for nobody": {kind: "one-copy", says: "SEND_OK means one copy", realTime: true,
		prepare: (*incidentLab).addSlave, cause: restarting("brokerRole=SYNC_MASTER"), paste: true},
	"a second master starts behind another name server": {alerts: "WheelMQ_TwoMasters", realTime: true,
		prepare: func(l *incidentLab) { l.restart("haListenPort=" + freePort(l.T)) }, // a broker that expects no slave lacks the metrics
		cause: func(l *incidentLab) {
			l.slave = l.elsewhere().serve(l.slaveStore, "brokerName=broker-b haListenPort="+freePort(l.T))
		},
		mend: inOrder(stoppingSlave, func(l *incidentLab) { l.slave = nil })},
	"the master keeps changing": {alerts: "WheelMQ_MasterFlaps", realTime: true,
		prepare: inOrder(controlled(1, true), (*incidentLab).awaitInSync), cause: inOrder(failingOver, failingOver, failingOver, failingOver)},

	"every broker group is read-only": {kind: "no-sends", says: "accepts sends", compared: true, pastes: "config set", twoGroups: true,
		cause: running("config set brokerPermission=4"), then: running("config set brokerPermission=6 --broker broker-b")},
	"the last broker group is drained": {kind: "no-sends", says: "accepts sends", compared: true, pastes: "drain", twoGroups: true, realTime: true,
		cause: running("drain broker-a --detach", "config set brokerPermission=4 --broker broker-b"),
		then:  running("config set brokerPermission=6 --broker broker-b")},
	"a slave has another setting than its master": {kind: "settings", says: "would change inSyncReplicas", compared: true, realTime: true,
		prepare: (*incidentLab).addSlave, cause: restarting("inSyncReplicas=2"), paste: true,
		mend: func(l *incidentLab) { l.placeholders = map[string]string{"VALUE": "2"} }},
	"a cluster name is misspelled": {kind: "settings", says: "differ only by case", twoGroups: true, compared: true,
		cause: restarting("brokerClusterName=defaultcluster"), mend: restarting("")},
	"a broker group cannot reach another": {kind: "peers", says: "may fail", realTime: true,
		prepare: behindFirewall, cause: starting("block"), again: func(l *incidentLab) { l.send("WMQ_DEDUP_KEY:k", "x") },
		mend: starting("repair"), then: waitingForKeys},
	"a master returns without its store": {kind: "replication", says: "lacks", realTime: true, compared: true, twoGroups: true, paste: true,
		prepare: inOrder(sending(""), catchingUp, (*incidentLab).addSlave),
		cause:   inOrder(func(l *incidentLab) { l.store = fixture.MemoryDir(l) }, func(l *incidentLab) { l.restart("haListenPort=" + freePort(l.T)) }),
		then: inOrder(func(l *incidentLab) { l.b, l.slave = l.slave, l.b }, (*incidentLab).awaitInSync,
			func(l *incidentLab) { assert.Equal(l, l.end(0), 1) })},
	"a name server is missing from a broker's list": {kind: "name-servers-differ", says: "broker-b is not registered with the name server",
		twoGroups: true, compared: true,
		cause: func(l *incidentLab) {
			both := l.names.NameServerAddr() + ";" + l.elsewhere().names.NameServerAddr()
			l.placeholders = map[string]string{"LIST": both}
			l.run("config set namesrvAddr=" + both + " --broker broker-a")
		}, paste: true},

	"a tool floods the broker": {alerts: "WheelMQ_Busy", simulated: "a hook in the test holds up the workers, as a slow disk would",
		cause: floodingWorkers, mend: starting("workers"),
		again: func(l *incidentLab) {
			require.Equal(l, l.call(remoting.GetAllMessageRequestMode, "", ""), remoting.SystemBusy)
		},
		afterwards: func(l *incidentLab) { l.accepted(l.call(remoting.GetAllMessageRequestMode, "", "")) }},
	"a sandbox blocks a system call": {kind: "sandbox", says: "kernel rejects fadvise64", twoGroups: true, compared: true, realTime: true,
		simulated: "the kernel's refusal", cause: sandboxing, mend: starting("outside")},
})

// elsewhere starts another name server, and returns a lab whose new brokers register only there.
func (l *incidentLab) elsewhere() *incidentLab {
	other := *l
	other.namesPort = freePort(l.T)
	other.names = other.serve(fixture.MemoryDir(l), "")
	return &other
}

func waitingForKeys(l *incidentLab) {
	await.Until(l, "a send with a key succeeds", func() bool { return l.send("WMQ_DEDUP_KEY:k", "x").Code == remoting.Success })
}
