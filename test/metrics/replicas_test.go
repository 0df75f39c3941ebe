package metrics

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// spawn runs a program until kill is called or the test ends.
func spawn(t *testing.T, program string, args ...string) (kill func()) {
	var output strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Dir = t.TempDir()
	cmd.Stdout, cmd.Stderr = &output, &output
	require.NoError(t, cmd.Start())
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	t.Cleanup(func() {
		if kill(); t.Failed() {
			t.Logf("%s\n%.4000s", cmd, &output)
		}
	})
	return kill
}

// fetch returns a page, or "" unless its server answers 200.
func fetch(addr, path string) string {
	reply, err := http.Get("http://" + addr + path)
	if err != nil {
		return ""
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	if err != nil || reply.StatusCode != http.StatusOK {
		return ""
	}
	return string(body)
}

type replica struct {
	addr, http string
	kill       func()
}

// sums adds up the series of each metric.
func (r *replica) sums(t *testing.T) map[string]float64 {
	sums := make(map[string]float64)
	for name, family := range parse(t, fetch(r.http, "/metrics")) {
		for _, m := range family.Metric {
			sums[name] += value(m)
		}
	}
	return sums
}

// trio is a broker group of three, whose name server is also its controller.
type trio struct {
	*testing.T
	nameServer     string
	killController func()
	running        []*replica
}

func startTrio(t *testing.T, settings ...string) *trio {
	peer.OnlyOurs(t, "they are for this server")
	binary, controller := require.Value(peer.Binary())(t), freeport.Addr(t)
	port := require.Value(peer.FreePort())(t)
	g := &trio{T: t, nameServer: peer.Address(port)}
	g.killController = spawn(t, binary, "namesrv", "--bind=127.0.0.1", "--free-ports", fmt.Sprint("--namesrv-port=", port),
		"enableControllerInNamesrv=true", "controllerDLegerPeers=n0-"+controller)
	for range 3 {
		port, httpPort := require.Value(peer.FreeBrokerPort())(t), require.Value(peer.FreePort())(t)
		kill := spawn(t, binary, append([]string{
			"broker", "--bind=127.0.0.1", "-n", g.nameServer, fmt.Sprint("listenPort=", port), fmt.Sprint("httpPort=", httpPort),
			"enableControllerMode=true", "controllerAddr=" + controller, "totalReplicas=3", "mappedFileSizeCommitLog=16777216",
		}, settings...)...)
		g.running = append(g.running, &replica{peer.Address(port), peer.Address(httpPort), kill})
	}
	for _, r := range g.running {
		await.Until(t, "a broker in sync", func() bool { return fetch(r.http, "/ready?inSync=true") != "" })
	}
	return g
}

func (g *trio) master() *replica {
	var i int
	suite.Eventually(g, await.Patience, "a master", func() bool {
		i = slices.IndexFunc(g.running, func(r *replica) bool { return r.sums(g.T)["wheelmq_replica_writable"] == 1 })
		return i >= 0
	})
	return g.running[i]
}

func (g *trio) kill(r *replica) {
	r.kill()
	g.running = slices.DeleteFunc(g.running, func(other *replica) bool { return other == r })
}

// wheelmq repeats a command until it succeeds.
func (g *trio) wheelmq(line string) (out []byte) {
	binary := require.Value(peer.Binary())(g)
	suite.Eventually(g, await.Patience, line, func() bool {
		var err error
		out, err = exec.Command(binary, append(strings.Fields(line), "-n", g.nameServer)...).Output()
		return err == nil
	})
	return out
}

// fill leaves a lag of 7, 5 timers, 3 messages of a delay level, a half message, and a paused group with a lane.
func (g *trio) fill() {
	g.wheelmq("topics create orders --set max.send.tps=1000")
	g.wheelmq("groups create billing --topic orders --start earliest")
	g.wheelmq("groups create resting")
	g.wheelmq("lanes open resting gray")
	g.wheelmq("groups pause resting")
	c := wire.Dial(g, g.master().addr)
	for n, properties := range map[int]string{7: "", 5: wire.Properties("TIMER_DELAY_SEC", "3600"), 3: wire.Properties("DELAY", "18")} {
		for range n {
			c.MustSend(g, wire.Send{Topic: topic, Body: []byte("x"), Properties: properties})
		}
	}
	c.Prepare(g, topic, "shop", "KEY")
	for _, r := range g.running {
		wire.Dial(g, r.addr).Heartbeat(g, wire.Member{ClientID: "one", Group: group, Subscriptions: map[string]string{topic: "*"}})
	}
}

// ofOneServer matches the metrics in which an idle slave has a figure of its own.
var ofOneServer = regexp.MustCompile(`^(go|process)_|_service_status$|^rocketmq_(broker_permission|proxy_up|rpc_|storage_|processor_)|` +
	`^wheelmq_(group_|max_send_tps)|` +
	`^wheelmq_(build|client|clock|cold|connections|findings|frames|index|memory|received|replica|requests|scrub|store|timer_(files|\w+_bytes))`)

func TestReplicas_CountEachMessageOnce(t *testing.T) {
	t.Parallel()
	g := startTrio(t)
	g.fill()
	for range 2 {
		master := g.master()
		for name, want := range map[string]float64{
			"rocketmq_consumer_lag_messages": 7, "rocketmq_timing_messages": 5, "rocketmq_delay_pending": 3, "rocketmq_half_messages": 1,
		} {
			suite.Eventually(t, await.Patience, name, func() bool { return master.sums(t)[name] == want })
		}
		for _, r := range g.running {
			for name, sum := range r.sums(t) {
				assert.True(t, r == master || sum == 0 || ofOneServer.MatchString(name), "a slave exports %s %v", name, sum)
			}
		}
		g.kill(master)
	}
}
