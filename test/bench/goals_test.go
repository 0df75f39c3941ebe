package bench

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// TestTable prints the table of docs/internals/benchmarks.md. Each part starts and stops its own servers.
func TestTable(t *testing.T) {
	requireBench(t)
	var rows []row
	for _, part := range []struct {
		name string
		rows func(*testing.T) []row
	}{{"remoting", remotingRows}, {"steady", steadyRows}, {"catchUp", catchUpRows}, {"timers", timerRows}, {"gRPC", grpcRows}} {
		t.Run(part.name, func(t *testing.T) { rows = append(rows, part.rows(t)...) })
	}
	printRows(rows)
}

func remotingRows(t *testing.T) []row {
	servers := bothServers(t, nil)
	subjects := withNull(t, servers)
	memory := watchMemory(servers[0])
	defer memory.end()
	for _, other := range servers[1:] {
		sendLoad{size: 128, batch: 1}.round(t, subjectOf(other), "WarmUp", sized(300_000, 40_000)) // for the JIT compiler
	}
	rows, _ := costRows(t, subjects, costLoads())
	rows = append(rows, latencyRows(t, subjects)...)
	rows = append(rows, streamRows(t, subjects)...)
	used := row{work: "RssAnon, highest under these loads", unit: "MiB", ours: mib(memory.max.Load()), atMost: 16}
	for _, other := range servers[1:] {
		used.peer = mib(rssAnon(t, other.PIDs())) // a JVM keeps what it has touched
	}
	return append(rows, used)
}

func costLoads() []workload {
	var java javaClient
	kib := sendLoad{size: 1024, batch: 1}
	return []workload{
		{"pipelined sends, 128 B", 30, 400_000, 100_000, sendLoad{size: 128, batch: 1}.round, true},
		{"pipelined sends, 16 B", 12, 400_000, 100_000, sendLoad{size: 16, batch: 1}.round, true},
		{"batches of 100 × 16 B", 8, 1_200_000, 400_000, sendLoad{size: 16, batch: 100}.round, true},
		{"pulls of 32 × 128 B", 10, 400_000, 400_000, pullRound, true},
		{"Java sends, 1 KiB, 64 threads", 6, 40_000, 40_000, java.sends(64, kib), true},
		{"Java sends, 1 KiB, 16 threads", 8, 30_000, 30_000, java.sends(16, kib), true},
		{"Java sends, 1 KiB, 1 thread", 10, 6000, 6000, java.sends(1, kib), true},
		{"Java batches of 100 × 128 B", 8, 400_000, 400_000, java.sends(8, sendLoad{size: 128, batch: 100}), true},
		{"Java push consumer, 128 B", 10, 400_000, 400_000, java.consume, false},
	}
}

// TestThroughput prints the pipelined loads that have no goal.
func TestThroughput(t *testing.T) {
	requireBench(t)
	printCosts(t, withNull(t, bothServers(t, nil)), []workload{
		{"pipelined sends over TLS, 128 B", 0, 400_000, 120_000, sendLoad{size: 128, batch: 1, tls: true}.round, false},
		{"pipelined sends, 1 KiB", 0, 200_000, 80_000, sendLoad{size: 1024, batch: 1}.round, true},
		{"batches of 100 × 128 B", 0, 800_000, 400_000, sendLoad{size: 128, batch: 100}.round, true},
	}...)
}

// roundFunc puts a load on one server. The topic is a name that no round has used.
type roundFunc func(t *testing.T, s subject, topic string, messages int) sample

type workload struct {
	name                   string
	minRatio               float64
	messages, peerMessages int // of a round
	round                  roundFunc
	null                   bool // the null server can take it
}

// selected reports whether the regular expression WHEELMQ_BENCH_ROWS matches a row.
func selected(t *testing.T, name string) bool {
	return require.Value(regexp.MatchString(os.Getenv("WHEELMQ_BENCH_ROWS"), name))(t)
}

// run gives the servers their rounds in turn. The first round is for the JVMs and is not counted.
func (w workload) run(t *testing.T, subjects []subject, topic string) (cost, rate row) {
	cost, rate = row{work: w.name, unit: "CPU µs", minRatio: w.minRatio}, row{work: w.name, unit: "msg/s", rate: true}
	for round := range sized(rounds, 1) + 1 {
		for _, s := range subjects {
			s.warming = round == 0
			if s.kind == nullKind && !w.null || s.warming && s.kind != peer.Real {
				continue
			}
			n := w.messages
			if s.kind == peer.Real {
				n = w.peerMessages
			}
			if round > 0 && s.kind != nullKind {
				warmMemory(t)
			}
			got := w.round(t, s, fmt.Sprint(topic, "_", round), sized(n, n/5))
			t.Logf("%s, round %d, %s: %.3f µs, %.0f/s", w.name, round, s.kind, got.perMessage(), got.rate())
			if round > 0 {
				cost.add(s.kind, got.perMessage())
				rate.add(s.kind, got.rate())
			}
		}
	}
	return cost, rate
}

func costRows(t *testing.T, subjects []subject, loads []workload) (costs, rates []row) {
	for i, w := range loads {
		if selected(t, w.name) {
			cost, rate := w.run(t, subjects, fmt.Sprint("Load", i))
			costs, rates = append(costs, cost), append(rates, rate)
		}
	}
	return costs, rates
}

// printCosts prints the CPU and the rates of loads that have no goal.
func printCosts(t *testing.T, subjects []subject, loads ...workload) {
	printRows(slices.Concat(costRows(t, subjects, loads)))
}

// of returns the figure of one kind of server.
func (r *row) of(kind string) *float64 {
	return map[string]*float64{peer.Ours: &r.ours, peer.Real: &r.peer, nullKind: &r.null, beforeKind: &r.before}[kind]
}
