package bench

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/proxy/bare"
	"github.com/wheelmq/wheelmq/test/proxy/clients"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

const grpcLoadTopic, grpcDelayTopic = "GRPCLoad", "GRPCDelay"

// grpcServer is a broker and its gRPC port in one process.
type grpcServer struct {
	kind, addr string
	pids       []int
}

// grpcServers starts ours and, unless WHEELMQ_BENCH_PEER=0, RocketMQ's proxy in local mode. RocketMQ's
// name server is not measured.
func grpcServers(t *testing.T) []grpcServer {
	// The last polls of a round find nothing and must not last the default 5 s.
	conf := map[string]string{"grpcClientConsumerMinLongPollingTimeoutMillis": "100"}
	target := peer.StartForBenchmark(t, peer.Ours, conf)
	createGRPCTopics(t, target.BrokerAddr, target.GRPCAddr)
	servers := []grpcServer{{peer.Ours, target.GRPCAddr, target.PIDs()}}
	if envInt("WHEELMQ_BENCH_PEER", 1) != 0 {
		proxy, broker := peer.StartLocalProxy(t, conf)
		createGRPCTopics(t, broker, proxy.GRPCAddr)
		fmt.Printf("\npeer: exec to first accepted gRPC send %v\n", time.Since(proxy.Started).Round(time.Millisecond))
		servers = append(servers, grpcServer{peer.Real, proxy.GRPCAddr, []int{proxy.PID()}})
	}
	return servers
}

func createGRPCTopics(t *testing.T, broker, endpoint string) {
	admin := wire.Dial(t, broker)
	for name, kind := range map[string]string{grpcLoadTopic: "NORMAL", grpcDelayTopic: "DELAY", "GRPCFirst": "NORMAL"} {
		topic := wire.Topic{Name: name, Read: conns, Write: conns, Perm: wire.ReadWrite, Attributes: "+message.type=" + kind}
		if reply := admin.CreateTopic(t, topic); reply.Code != wire.Success {
			t.Fatalf("create topic %s: %v", name, reply)
		}
		admin.MustCreateGroup(t, wire.Group{Name: name, RetryMax: 16})
	}
	c := bare.Dial(t, endpoint)
	suite.Eventually(t, time.Minute, "a send", func() bool { return c.Send(bare.Message("GRPCFirst", "m")).Code == v2.Code_OK })
}

// TestGRPC prints what sends and receives of the official Java client cost either server, and then, on
// the warm servers, how late delayed messages reach a waiting consumer.
func TestGRPC(t *testing.T) {
	requireBench(t)
	peer.RequireJava(t)
	servers := grpcServers(t)
	t.Run("cost", func(t *testing.T) { grpcCost(t, append(servers, startGRPCNull(t))) })
	t.Run("lateness", func(t *testing.T) {
		fmt.Print("\n| gRPC, delayed to a waiting consumer | earliest ms | p50 ms | p99 ms | max ms | sleeper p99 ms |\n",
			"|---|---|---|---|---|---|\n")
		for _, s := range servers {
			grpcLateness(t, s)
		}
	})
}

func grpcCost(t *testing.T, servers []grpcServer) {
	n := envInt("WHEELMQ_BENCH_GRPC_MESSAGES", 40_000)
	rows := []struct {
		name, op          string
		threads, messages int
	}{
		{"send, 8 threads", "send", 8, n},
		{"send, 1 thread", "send", 1, n / 4},
		{"receive 32, acknowledge each, 4 threads", "receive", 4, n + n/4},
	}
	load := startGRPCLoad(t, servers)
	cheapest := make(map[[2]int]javaSample)
	// The first round warms the JVMs up and is not counted.
	for round := range rounds + 1 {
		for r, row := range rows {
			for s, server := range servers {
				warmMemory(t)
				before := cpuTime(t, server.pids)
				got := load.round(t, s, row.op, row.threads, row.messages)
				flushed()
				got.cpu = cpuTime(t, server.pids) - before
				t.Logf("round %d, %s, %s: %.1f µs", round, row.name, server.kind, got.perMessage())
				if key := [2]int{r, s}; round == 1 || got.cpu < cheapest[key].cpu {
					cheapest[key] = got
				}
			}
		}
	}
	fmt.Print("\n| gRPC, Java client, 1 KiB | server | CPU µs/msg | × ours | msg/s | p50 µs | p99 µs |\n|---|---|---|---|---|---|---|\n")
	for r, row := range rows {
		for s, server := range servers {
			got, ours := cheapest[[2]int{r, s}], cheapest[[2]int{r, 0}]
			fmt.Printf("| %s | %s | %.1f | %s | %.0f | %s | %s |\n",
				row.name, server.kind, got.perMessage(), ratio(got.sample, ours.sample), got.rate(), got.p50, got.p99)
		}
	}
	for _, s := range servers {
		fmt.Printf("\n%s: RssAnon %d MiB after the load\n", s.kind, rssAnon(t, s.pids)>>20)
	}
}

// grpcLoad is the running Java program Load.
type grpcLoad struct {
	in  io.Writer
	out *bufio.Scanner
}

func startGRPCLoad(t *testing.T, servers []grpcServer) grpcLoad {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	classpath, err := clients.Newest(clients.Java).Classpath(t.Context())
	must(err)
	cmd := exec.CommandContext(t.Context(), "java", "-Xmx512m", "-Duser.home="+peer.HomeDir(t), "-cp", classpath,
		"com.github.wheelmq.proxytest.Load", grpcLoadTopic)
	for _, s := range servers {
		cmd.Args = append(cmd.Args, s.addr)
	}
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	must(err)
	out, err := cmd.StdoutPipe()
	must(err)
	must(cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	return grpcLoad{in, bufio.NewScanner(out)}
}

func (l grpcLoad) round(t *testing.T, server int, op string, threads, messages int) javaSample {
	fmt.Fprintln(l.in, server, op, threads, messages)
	r := javaSample{sample: sample{messages: messages}}
	for l.out.Scan() {
		if _, err := fmt.Sscanf(l.out.Text(), "RESULT %d %s %s", &r.wall, &r.p50, &r.p99); err == nil {
			return r
		}
	}
	t.Fatal("the Java client has ended")
	return r
}

// grpcLateness measures from the due time to the arrival in this process, beside a bare sleeper.
func grpcLateness(t *testing.T, s grpcServer) {
	const total, lead, apart = 1000, 4 * time.Second, 7 * time.Millisecond
	c := bare.Dial(t, s.addr)
	c.Announce(bare.Consumer(grpcDelayTopic, grpcDelayTopic))
	c.Receive(bare.Poll(grpcDelayTopic, grpcDelayTopic, time.Millisecond)) // sets the group's start offset
	first := time.Now().Add(lead).Truncate(time.Millisecond)
	due := make(map[string]time.Time)
	for i := range total {
		at := first.Add(time.Duration(i) * apart)
		m := bare.Delayed(grpcDelayTopic, at)
		due[m.SystemProperties.MessageId] = at
		c.MustSend(m)
	}
	if time.Now().After(first) {
		fmt.Printf("| %s: not measured, the sends took more than %v |\n", s.kind, lead)
		return
	}
	stop := make(chan struct{})
	sleeper := sleepers(stop)
	var late []time.Duration
	for len(late) < total {
		for _, m := range c.Receive(bare.Poll(grpcDelayTopic, grpcDelayTopic, 20*time.Second)) {
			late = append(late, time.Since(due[m.SystemProperties.MessageId]))
		}
	}
	close(stop)
	ms := func(samples []time.Duration, p int) float64 { return float64(percentile(samples, p)) / 1000 }
	fmt.Printf("| %s | %.1f | %.1f | %.1f | %.1f | %.1f |\n",
		s.kind, ms(late, 0), ms(late, 50), ms(late, 99), ms(late, 100), ms(<-sleeper, 99))
}

// TestGRPCStart is TestStart with a gRPC send, which also creates its topic.
func TestGRPCStart(t *testing.T) {
	requireBench(t)
	printStarts(t, "gRPC send", func(_, endpoint string) {
		c := bare.Dial(t, endpoint)
		defer c.Conn.Close()
		c.MustSend(bare.Message("StartTopic", "first"))
	})
}

// TestGRPCIdle prints the memory of a server with 5,000 idle telemetry streams. The Node client shares
// one connection among its producers and consumers; the others open one each.
func TestGRPCIdle(t *testing.T) {
	requireBench(t)
	const streams = 5000
	for _, connections := range []int{50, streams} {
		t.Run(fmt.Sprint(connections), func(t *testing.T) {
			target := peer.StartForBenchmark(t, peer.Ours, nil)
			before := rssAnon(t, target.PIDs())
			for range connections {
				conn := bare.Dial(t, target.GRPCAddr).Conn
				for range streams / connections {
					bare.New(t, conn).Announce(bare.Producer())
				}
			}
			flushed()
			fmt.Printf("\n%d idle streams on %d connections: RssAnon %d MiB, %d MiB without them\n",
				streams, connections, rssAnon(t, target.PIDs())>>20, before>>20)
		})
	}
}
