package bench

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// javaSample is what a Java client saw.
type javaSample struct {
	sample
	p50, p99 string // µs
}

// javaProgram takes a command on each line, and answers with a line "RESULT figures".
type javaProgram struct {
	in  io.Writer
	out *bufio.Scanner
}

func startJava(t *testing.T, args ...string) *javaProgram {
	cmd := exec.CommandContext(t.Context(), "java", append([]string{"-Xmx512m", "-Duser.home=" + peer.HomeDir(t)}, args...)...)
	cmd.Stderr = os.Stderr
	p := &javaProgram{require.Value(cmd.StdinPipe())(t), bufio.NewScanner(require.Value(cmd.StdoutPipe())(t))}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	return p
}

func (p *javaProgram) ask(t *testing.T, command []any, figures ...any) {
	fmt.Fprintln(p.in, command...)
	for p.out.Scan() {
		if result, ok := strings.CutPrefix(p.out.Text(), "RESULT "); ok {
			require.Value(fmt.Sscan(result, figures...))(t)
			return
		}
	}
	t.Fatal("the Java client has ended")
}

// javaClient is the program Load. One JVM serves all rounds, so it is warm. It starts with its first command.
type javaClient struct{ *javaProgram }

func (j *javaClient) run(t *testing.T, s subject, op, topic string, messages int, more ...any) javaSample {
	if j.javaProgram == nil {
		peer.RequireJava(t)
		project := require.Value(peer.BuildMaven(t.Context(), "../java"))(t)
		j.javaProgram = startJava(t, "-Xms512m",
			fmt.Sprint("-XX:TieredStopAtLevel=", sized(4, 1)), // a quick run would end before the optimizing compiler
			"-cp", project.Classpath, "com.github.wheelmq.clienttest.Load")
	}
	r := javaSample{sample: sample{messages: messages}}
	before := s.cpu(t)
	j.ask(t, append([]any{op, s.nameServer, topic, messages}, more...), &r.wall, &r.p50, &r.p99)
	s.flushed()
	r.cpu = s.cpu(t) - before
	return r
}

func (j *javaClient) send(t *testing.T, s subject, threads int, load sendLoad, messages int) javaSample {
	s.createTopic(t, "JavaSend", conns)
	r := j.run(t, s, "send", "JavaSend", messages, threads, load.size, load.batch)
	t.Logf("%s: p50 %s µs, p99 %s µs", s.kind, r.p50, r.p99)
	return r
}

// sends is a round of synchronous sends.
func (j *javaClient) sends(threads int, load sendLoad) roundFunc {
	return func(t *testing.T, s subject, _ string, messages int) sample {
		return j.send(t, s, threads, load, messages).sample
	}
}

// consume is a round in which a new group's push consumer reads a backlog.
func (j *javaClient) consume(t *testing.T, s subject, _ string, messages int) sample {
	return j.run(t, s, "consume", s.backlog(t, messages), messages).sample
}

// TestJavaSyncFlush prints what the Java client's synchronous sends cost when each waits for the disk.
func TestJavaSyncFlush(t *testing.T) {
	requireBench(t)
	servers := bothServers(t, map[string]string{"flushDiskType": "SYNC_FLUSH"})
	syncs := func() float64 { return metric(t, servers[0], "wheelmq_store_syncs_total") }
	var java javaClient
	table := "\n| SYNC_FLUSH, 128 B, threads | server | CPU µs/msg | msg/s | p50 µs | p99 µs | syncs/msg |\n" +
		"|---|---|---|---|---|---|---|\n"
	for _, threads := range []int{1, 16, 64} {
		n, load := min(threads*6000, 30_000), sendLoad{size: 128, batch: 1}
		for _, target := range servers {
			java.send(t, subjectOf(target), threads, load, n/2) // warms up
			before := syncs()
			r := java.send(t, subjectOf(target), threads, load, n)
			table += fmt.Sprintf("| %d | %s | %.1f | %.0f | %s | %s | %s |\n",
				threads, target.Kind, r.perMessage(), r.rate(), r.p50, r.p99, figure((syncs()-before)/float64(n)))
		}
	}
	fmt.Print(table)
}
