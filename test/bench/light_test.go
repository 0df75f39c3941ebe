package bench

import (
	"fmt"
	"io/fs"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// The goals for a million lite topics.
const (
	liteMemory = 200_000_000
	liteFiles  = 1000
)

// TestManyLiteTopics prints what WHEELMQ_BENCH_LITE_TOPICS lite topics with a message each cost a server: to fill, while
// idle, and to start after a kill and after a stop. RSS includes the mapped files, whose pages the system can take back.
func TestManyLiteTopics(t *testing.T) {
	requireBench(t)
	total := envInt("WHEELMQ_BENCH_LITE_TOPICS", sized(1_000_000, 100_000)) / conns * conns
	target := peer.StartIn(t, peer.Ours, peer.HomeDir(t), nil)
	defer target.Stop()
	parent := wire.Topic{Name: "Lite", Read: conns, Write: conns, Perm: wire.ReadWrite, Attributes: "+message.type=LITE"}
	wire.Dial(t, target.BrokerAddr).CreateTopic(t, parent).Must(t)
	fmt.Printf("\n| %d lite topics | s | CPU s | RssAnon MiB | RSS MiB | files |\n|---|---|---|---|---|---|\n", total)
	row := func(what string, before time.Duration, action func()) {
		began := time.Now()
		action()
		wall, cpu, memory := time.Since(began), cpuTime(t, target.PIDs())-before, rssAnon(t, target.PIDs())
		files := 0
		walk(t, target.StoreDir, func(string, fs.FileInfo) { files++ })
		fmt.Printf("| %s | %.2f | %.3f | %.0f | %.0f | %d |\n", what, wall.Seconds(), cpu.Seconds(), mib(memory), mib(rssOf(t, target)), files)
		assert.AtMost(t, memory, liteMemory, "%s: bytes of memory", what)
		assert.AtMost(t, files, liteFiles, "%s: files", what)
	}
	running := func(what string, action func()) { row(what, cpuTime(t, target.PIDs()), action) }
	idle := func() { time.Sleep(30 * time.Second) }
	running("idle, without any", idle)
	running("a message to each", func() { flood(t, target, total, liteRequest) })
	target.Kill()
	row("start after a kill at once", 0, target.Launch)
	awaitCalm(t, target)
	running("the next 30 s", idle)
	running("idle", idle)
	target.Kill()
	row("start after a later kill", 0, target.Launch)
	target.Stop()
	row("start after a stop", 0, target.Launch)
	c := wire.Dial(t, target.BrokerAddr)
	for n := 0; n < total/conns; n += 997 {
		name := fmt.Sprintf("%%LMQ%%$Lite$conversation-0-%08x", n)
		require.Equal(t, c.MaxOffset(t, name, 0), 1, name)
	}
	fmt.Printf("\nthe table takes %d B of disk for each\n", diskParts(t, target)["lightqueue"]/int64(total))
}

// rssOf is the whole resident memory of a broker, bytes.
func rssOf(t *testing.T, target *peer.Target) int64 {
	return require.Value(procNumber(target.PIDs()[0], "status", "VmRSS"))(t) << 10
}

// liteRequest is a send whose n-th copy goes to the n-th lite topic of a series.
func liteRequest(queue int) prepared {
	producer, lite := fmt.Sprintf("7F000001%016X", queue), fmt.Sprintf("conversation-%d-", queue)
	properties := wire.Properties("UNIQ_KEY", producer+"00000000", "WAIT", "true", "__LITE_TOPIC", lite+"00000000")
	return prepareSend("Lite", queue, filler(100), properties).counting(producer, lite)
}
