package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testcert"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// A site is a name server and its brokers, each a process, with users and TLS.
type site struct {
	groupsLab
	dialer     client.Dialer
	names      *siteServer
	controller string // the address of the one in the first site's name server
	brokers    []*siteServer
}

// A siteServer keeps its ports and its store when it is started again.
type siteServer struct {
	*server
	addr, store string
	args        []string
	led         atomic.Bool // it has been the master since its start
}

func newSites(t *testing.T) (first, second *site) {
	ca := testcert.NewCA(t)
	cert, roots, controller := ca.Issue(t, "127.0.0.1"), x509.NewCertPool(), freeport.Addr(t)
	require.True(t, roots.AppendCertsFromPEM(require.Value(os.ReadFile(ca.CertPath))(t)))
	open := func(more ...string) *site {
		s := &site{controller: controller, dialer: client.Dialer{AccessKey: "root", Key: signature.NewKey("hush"),
			TLS: func() *tls.Config { return &tls.Config{RootCAs: roots} }}}
		s.T, s.settings = t, strings.Fields(`--bind=127.0.0.1 --http-port=0 grpcPort=0 brokerIP1=127.0.0.1
			mappedFileSizeCommitLog=4194304 maxMessageSize=65536 maxIndexNum=100000 maxHashSlotNum=100
			diskSpaceCleanForciblyRatio=100 diskSpaceWarningLevelRatio=100
			authenticationEnabled=true authorizationEnabled=true initAuthenticationUser={"username":"root","password":"hush"}
			innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"hush-inner"} tls.server.mode=enforcing
			tls.server.certPath=`+cert.CertPath+" tls.server.keyPath="+cert.KeyPath+" tls.client.trustCertPath="+ca.CertPath)
		port := freePort(t)
		s.names = s.add("127.0.0.1:"+port, append([]string{"namesrv", "namesrvListenPort=" + port}, more...))
		s.at = " -n " + s.names.addr + " --access-key root --secret-key hush --tls-ca " + ca.CertPath + " --timeout " + await.Patience.String()
		return s
	}
	return open("enableControllerInNamesrv=true", "controllerDLegerPeers=n0-"+controller, "controllerDLegerSelfId=n0"), open()
}

func (s *site) add(addr string, args []string) *siteServer {
	p := &siteServer{addr: addr, store: fixture.MemoryDir(s.T)}
	p.args = slices.Concat(args, []string{"--store", p.store}, s.settings)
	s.run(p)
	return p
}

func (s *site) run(servers ...*siteServer) {
	for _, p := range servers {
		const leads = "this broker is the master"
		p.server = startServer(s.T, p.args...)
		p.led.Store(slices.ContainsFunc(p.log, func(e entry) bool { return e.Msg == leads }))
		lines := p.lines
		p.lines = bufio.NewScanner(strings.NewReader("")) // for stop
		go func() {
			for lines.Scan() { // a full pipe would stop the server
				if strings.Contains(lines.Text(), leads) {
					p.led.Store(true)
				}
			}
		}()
	}
}

func (s *site) addBroker(name string, settings ...string) *siteServer {
	port := require.Value(freeport.Take(4))(s.T) + 2 // with its VIP and HA ports
	b := s.add(freeport.Address(port), append([]string{"broker", "-n", s.names.addr, fmt.Sprint("listenPort=", port), "brokerName=" + name}, settings...))
	s.brokers = append(s.brokers, b)
	return b
}

// addElected starts a broker whose timeouts a slow machine does not reach.
func (s *site) addElected(name string, settings ...string) *siteServer {
	return s.addBroker(name, append(settings, "enableControllerMode=true", "controllerAddr="+s.controller, "brokerHeartbeatInterval=100",
		"controllerHeartBeatTimeoutMills=30000", "haMaxTimeSlaveNotCatchup=30000")...)
}

func (s *site) kill() {
	for _, p := range append([]*siteServer{s.names}, s.brokers...) {
		require.NoError(s, p.cmd.Process.Kill())
		require.Error(s, p.cmd.Wait())
	}
}

// until repeats a command until it ends with an exit code and prints a text.
func (s *site) until(code int, want, line string) {
	s.Helper()
	var got int
	var text string
	defer func() {
		if s.Failed() {
			s.Logf("%s: exit code %d\n%s", line, got, text)
		}
	}()
	await.Until(s, fmt.Sprintf("%s to exit with %d and print %q", line, code, want), func() bool {
		got, text = execute(strings.Fields(line + s.at)...)
		return got == code && strings.Contains(strings.Join(strings.Fields(text), " "), want)
	})
}

// awaitStatus waits until each of some brokers has a status.
func (s *site) awaitStatus(what string, holds func(replica.Status) bool, brokers ...*siteServer) {
	s.Helper()
	c := admin.New(admin.Options{Dialer: s.dialer})
	defer c.Close()
	var status replica.Status
	defer func() {
		if s.Failed() {
			s.Logf("%+v", status)
		}
	}()
	for _, b := range brokers {
		await.Until(s, what+" at "+b.addr, func() bool {
			status, _ = c.ReplicaStatus(s.Context(), b.addr) // empty while it reopens
			return holds(status)
		})
	}
}

func (s *site) awaitWritable(brokers ...*siteServer) {
	s.Helper()
	s.awaitStatus("a writable master", func(status replica.Status) bool { return status.Writable }, brokers...)
}

// awaitStandbys waits until all brokers follow the other site in a generation.
func (s *site) awaitStandbys(generation int64) {
	s.Helper()
	s.awaitStatus("a standby", func(status replica.Status) bool {
		return status.Standby && status.Generation == generation && status.Follows()
	}, s.brokers...)
	s.until(0, " standby ", "cluster")
}

// awaitRoutesTo waits until the site's name server sends the clients of both broker groups to a master at the other site,
// and sends a message of the traffic to each.
func (s *site) awaitRoutesTo(other *site, traffic *siteTraffic) {
	s.Helper()
	var groups []remoting.BrokerData
	await.Until(s, "a route to the other site", func() bool {
		conn := require.Value(s.dialer.Dial(s.Context(), s.names.addr))(s)
		defer conn.Close()
		reply, err := conn.Call(s.Context(), remoting.GetRouteInfoByTopic, headers.Fields("topic", "orders"), nil)
		if err != nil {
			return false
		}
		var route remoting.TopicRouteData
		require.NoError(s, fastjson.Unmarshal(reply.Body, &route))
		groups = route.BrokerDatas
		return len(groups) == 2 && len(route.QueueDatas) == 2 && !slices.ContainsFunc(groups, func(group remoting.BrokerData) bool {
			return !slices.ContainsFunc(other.brokers, func(b *siteServer) bool { return b.addr == group.BrokerAddrs[0] })
		})
	})
	for _, group := range groups {
		conn := require.Value(s.dialer.Dial(s.Context(), group.BrokerAddrs[0]))(s)
		body := fmt.Sprint(traffic.sent.Add(1))
		err := s.sendOver(s.Context(), conn, body, "")
		conn.Close()
		require.NoError(s, err, "a send along the route to %s", group.BrokerName)
		traffic.acknowledged.Store(body, traffic.count.Add(1))
	}
}

// rejoin follows "Return to the controllers" of the runbook. The masters stop first.
func (s *site) rejoin(standbys *site) {
	var all []*siteServer
	for _, b := range slices.Concat(s.brokers, standbys.brokers) {
		var role replica.Role
		s.awaitStatus("a role", func(status replica.Status) bool { role = status.Role; return role != "" }, b)
		if all = append(all, b); role == replica.Master {
			all = slices.Insert(all[:len(all)-1], 0, b)
		}
	}
	_, credentials, _ := strings.Cut(s.at, s.names.addr)
	at := " -a " + s.controller + credentials
	for _, group := range []string{"broker-a", "broker-b"} {
		code, text := execute(strings.Fields("controller forget " + group + " all" + at)...)
		require.True(s, code == 0 && !strings.Contains(text, "has no master"), text)
	}
	for _, b := range all {
		b.stop(s.T)
		require.NoError(s, os.Remove(filepath.Join(b.store, "brokerIdentity")))
		require.NoError(s, os.Remove(filepath.Join(b.store, "epochFileCheckpoint")))
	}
	s.run(all...)
}

func (s *site) sendOver(ctx context.Context, conn *client.Conn, body, properties string) error {
	fields := headers.Fields("a", "shop", "b", "orders", "c", "TBW102", "d", "1", "e", "0", "f", "0", "g", "1", "h", "0", "i", properties)
	_, err := conn.Call(ctx, remoting.SendMessageV2, fields, []byte(body))
	return err
}

// copies counts the stored messages of the topic orders by their text.
func (s *site) copies() map[string]int {
	counts := make(map[string]int)
	for line := range strings.Lines(output(s.T, "export orders"+s.at)) {
		counts[require.JSON[struct{ Text string }](s.T, line).Text]++
	}
	return counts
}

// siteTraffic sends to every broker that accepts it. Every second message is a timer that is due soon.
type siteTraffic struct {
	acknowledged sync.Map
	sent, count  atomic.Int64
	stop         func()
}

func (s *site) startTraffic(brokers []*siteServer) *siteTraffic {
	ctx, cancel := context.WithCancel(s.Context())
	var sending sync.WaitGroup
	traffic := &siteTraffic{stop: func() { cancel(); sending.Wait() }}
	s.Cleanup(traffic.stop)
	for _, b := range brokers {
		sending.Go(func() {
			for tasks.Pause(ctx, 50*time.Millisecond) {
				if conn, err := s.dialer.Dial(ctx, b.addr); err == nil {
					traffic.sendUntilRefused(ctx, s, conn)
				}
			}
		})
	}
	return traffic
}

func (f *siteTraffic) sendUntilRefused(ctx context.Context, s *site, conn *client.Conn) {
	defer conn.Close()
	for tasks.Pause(ctx, 10*time.Millisecond) {
		n := f.sent.Add(1)
		if s.sendOver(ctx, conn, fmt.Sprint(n), either(n%2 == 0, fmt.Sprint("TIMER_DELAY_MS\x01", 100+n%900), "")) != nil {
			return
		}
		f.acknowledged.Store(fmt.Sprint(n), f.count.Add(1))
	}
}

func (f *siteTraffic) awaitMore(t *testing.T) {
	goal := f.count.Load() + 50
	await.Until(t, "acknowledged sends", func() bool { return f.count.Load() >= goal })
}

func TestSite_PlannedSwitchesLoseAndDoubleNothing(t *testing.T) {
	t.Parallel()
	first, second := newSites(t)
	first.awaitWritable(first.addElected("broker-a"), first.addElected("broker-b"))
	first.addElected("broker-a")
	second.addElected("broker-a", "asyncLearner=true")
	second.addElected("broker-b", "asyncLearner=true")
	first.until(0, "broker-b", "cluster")
	first.topic("orders")
	first.expect(0, "", "users create shop --producer orders --password-file "+fixture.File(t, "password", "shop-secret"))
	first.expect(0, "", "send orders far --in 72h")
	second.awaitStandbys(0)
	first.expect(exitRefused, "no standby is registered here", "promote --site")
	second.until(0, "broker-b has only a standby here, so this site has no master until you run wheelmq promote --site", "doctor")
	second.expect(exitUnreachable, "has only a standby here", "doctor orders")
	asShop := site{groupsLab: groupsLab{T: t, at: second.at + " --access-key shop --secret-key shop-secret"}}
	asShop.until(exitUnreachable, "this user lacks permission", "doctor")
	second.expect(exitRefused, "promote --site", "promote "+second.brokers[0].addr)

	rounds, generation := 20, int64(0)
	if testing.Short() {
		rounds = 1
	}
	traffic := first.startTraffic(slices.Concat(first.brokers, second.brokers))
	for range rounds {
		for _, sites := range [][2]*site{{first, second}, {second, first}} {
			from, to := sites[0], sites[1]
			traffic.awaitMore(t)
			generation++
			to.expect(0, fmt.Sprint("master, id 0, generation ", generation), "promote --site")
			to.expect(0, "(as before)", "promote --site")
			from.awaitStandbys(generation)
			from.awaitRoutesTo(to, traffic)
			from.expect(1, "the active site", "topics delete orders --yes")
			to.until(0, "shop", "users")
		}
		// The way back never has controllers, but the next switch begins with them again.
		first.until(exitDegraded, "the group has left its controllers", "cluster")
		first.rejoin(second)
		second.awaitStandbys(generation)
		first.until(0, "leader", "cluster")
	}
	traffic.awaitMore(t)
	traffic.stop()
	await.Until(t, "only the far timer", func() bool { return strings.Count(output(t, "timers list"+first.at), "orders") == 1 })
	copies := first.copies()
	for body := range traffic.acknowledged.Range {
		assert.Equal(t, copies[body.(string)], 1, "copies of the acknowledged message", body)
	}
	for body, n := range copies {
		assert.Equal(t, n, 1, "copies of", body)
	}
	t.Log(len(copies), "messages")
	if !testing.Short() {
		first.wantFencedAfterSilence(second, generation)
	}
}

// wantFencedAfterSilence forces a change while the site runs but does not answer.
func (s *site) wantFencedAfterSilence(standbys *site, generation int64) {
	signal := func(sig os.Signal) {
		for _, b := range s.brokers {
			require.NoError(s, b.cmd.Process.Signal(sig))
		}
	}
	standbys.awaitStandbys(generation)
	s.until(0, " master ", "cluster")
	signal(sigStop)
	standbys.expect(exitRefused, "promote with --force", "promote --site")
	standbys.expect(0, fmt.Sprint("master, id 0, generation ", generation+1), "promote --site --force")
	signal(sigCont)
	s.awaitStandbys(generation + 1)
}

func TestSiteChange_NamesOpenTransfers(t *testing.T) {
	change := &admin.SiteChange{Groups: []*admin.GroupChange{
		{Status: replica.Status{BrokerName: "broker-a"}, InTransit: 3, Draining: true}, {Status: replica.Status{BrokerName: "broker-b"}},
	}}
	var text strings.Builder
	cmd := promoteCommand()
	cmd.SetOut(&text)
	require.NoError(t, cmd.ParseFlags(nil))
	require.NoError(t, printResult(cmd, change, func(out *table) { out.siteChange(change, true) }))
	assert.ContainsAll(t, text.String(), "broker-a has an unfinished transfer: 3 pending messages are", "being drained", "lost or duplicated")
	assert.Equal(t, strings.Count(text.String(), "unfinished transfer"), 1)
}

func TestSite_AfterForceTheReturningSiteServesNothing(t *testing.T) {
	t.Parallel()
	first, second := newSites(t)
	first.awaitWritable(first.addElected("broker-a"))
	first.addElected("broker-a")
	standby := second.addElected("broker-a", "asyncLearner=true")
	first.until(0, " slave 1 yes ", "cluster")
	first.topicOn("broker-a", "orders", "-q 1")
	first.expect(0, "", "send orders reminder --in 72h")
	second.awaitStandbys(0)

	// What the first site takes from now on is due when it returns, and the standby lacks it.
	var end int64
	first.awaitStatus("its log", func(s replica.Status) bool { end = s.MaxOffset; return len(s.Standbys) == 1 }, first.brokers[0])
	second.awaitStatus("the whole log", func(s replica.Status) bool { return s.MaxOffset == end }, standby)
	standby.stop(t)
	first.until(exitDegraded, "the standby "+standby.addr+" is not connected, and its data is at least", "cluster")
	first.await("doctor", "its data is at least")
	first.expect(0, "", "send orders late --in 500ms")
	first.kill()
	second.run(standby)

	second.until(exitDown, "only if its whole site is lost, run wheelmq promote --site --force", "cluster")
	second.until(exitUnreachable, "this standby is not replicating, and its data is at least", "doctor")
	second.expect(exitRefused, "not promoted: ", "promote --site")
	second.expect(0, "both sites accept sends", "promote --site --force")
	second.until(0, "", "send orders after")
	second.expect(0, "", "timers cancel --all --topic orders --yes")

	traffic := first.startTraffic(first.brokers)
	outranked := func(s replica.Status) bool {
		return s.Role == replica.Slave && strings.Contains(fmt.Sprint(s.Problems), "has moved on to generation 1, according to "+standby.addr)
	}
	comeBack := func() {
		first.run(first.names)
		first.run(first.brokers...)
		first.awaitStatus("an outranked broker", outranked, first.brokers...)
		for _, b := range first.brokers {
			assert.False(t, b.led.Load(), b.addr, "has led")
		}
	}
	comeBack()
	traffic.awaitMore(t) // which its slaves forward
	traffic.stop()
	await.Until(t, "the timers", func() bool { return !strings.Contains(output(t, "timers list"+second.at), "orders") })
	copies := second.copies()
	for body := range traffic.acknowledged.Range {
		assert.Equal(t, copies[body.(string)], 1, "the standby's copies of", body)
	}

	// The brokers have recorded it.
	second.kill()
	first.kill()
	comeBack()
}

func TestSite_WithoutControllers(t *testing.T) {
	t.Parallel()
	first, second := newSites(t)
	master := first.addBroker("broker-a")
	first.await("cluster", master.addr)
	first.topicOn("broker-a", "orders")
	slave := first.addBroker("broker-a", "brokerRole=SLAVE", "brokerId=1")
	haAddress := ""
	first.awaitStatus("an HA port", func(s replica.Status) bool { haAddress = s.HAAddress; return haAddress != "" }, master)
	standby := second.addBroker("broker-a", "brokerRole=SLAVE", "brokerId=2", "asyncLearner=true", "haMasterAddress="+haAddress)
	first.expect(0, "", "send orders first")
	other := first.addBroker("broker-b")
	first.await("cluster", "broker-b")
	second.awaitStandbys(0)
	first.awaitStatus("the standby", func(s replica.Status) bool { return len(s.Standbys) == 1 && len(s.Slaves) == 2 }, master)

	// The standby follows a change of the master within the first site.
	first.until(0, "master, id 0, epoch 1", "promote "+slave.addr)
	second.awaitStatus("the new master", func(s replica.Status) bool {
		return s.MasterAddress == slave.addr && s.Upstream != nil && s.Upstream.InSync
	}, standby)

	second.expect(exitDegraded, "have no standby here, and did not fail over: broker-b", "promote --site")
	second.awaitWritable(standby)
	first.awaitStatus("the generation", func(s replica.Status) bool { return s.Generation == 1 && s.Standby && s.Upstream.InSync }, master, slave)
	first.expect(0, "master, id 0, generation 2, epoch 3", "promote --site "+master.addr)
	second.awaitStandbys(2)
	assert.Equal(t, first.copies()["first"], 1)
	if !testing.Short() {
		other.stop(t)
		first.brokers = []*siteServer{master, slave}
		first.until(0, "was removed", "cluster forget broker-b")
		first.wantFencedAfterSilence(second, 2)
	}
}
