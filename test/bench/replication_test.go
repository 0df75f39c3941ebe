package bench

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// master is a broker whose slave shares this machine's cores and disk.
type master struct {
	subject
	t     *testing.T
	admin *wire.Conn
	slave []int // its process
}

func startMaster(t *testing.T) *master {
	target := peer.StartForBenchmark(t, peer.Ours, map[string]string{"brokerRole": "SYNC_MASTER"})
	return &master{subject: subjectOf(target), t: t, admin: wire.Dial(t, target.BrokerAddr)}
}

// withSlave starts an empty slave, and makes sends wait for a number of copies.
func (m *master) withSlave(copies int) *master {
	m.slave = peer.StartForBenchmark(m.t, peer.Ours, map[string]string{
		"brokerRole": "SLAVE", "brokerId": "1", "haMasterAddress": m.haAddress(),
	}).PIDs()
	m.configure(m.t, fmt.Sprint("inSyncReplicas=", copies))
	await.Until(m.t, "the slave copies", func() bool { return m.copied() > 0 && m.status().Copies == copies })
	return m
}

func (m *master) status() (s replica.Status) {
	m.admin.Call(m.t, int(remoting.GetReplicaStatus), nil, nil).Decode(m.t, &s)
	return s
}

// copied returns the end of the slave's log.
func (m *master) copied() int64 {
	for _, link := range m.status().Slaves {
		return link.Offset
	}
	return 0
}

// round stops the clock when the slave has the last message. The CPU time is the master's.
func (m *master) round(load sendLoad, messages int) sample {
	m.createTopic(m.t, "Replicated", conns)
	warmMemory(m.t)
	return m.measure(m.t, messages, func() {
		load.send(m.t, m.subject, "Replicated", conns, messages)
		for end := m.status().MaxOffset; m.slave != nil && m.copied() < end; {
			time.Sleep(time.Millisecond)
		}
	})
}

// TestReplicationCost compares pipelined sends of 128 B with and without a slave.
func TestReplicationCost(t *testing.T) {
	requireBench(t)
	masters := []*master{startMaster(t), startMaster(t).withSlave(1), startMaster(t).withSlave(2)}
	printRows(slices.Concat(
		replicationRows("single sends, ", masters, sendLoad{size: 128, batch: 1}),
		replicationRows("batches of 100, ", masters, sendLoad{size: 128, batch: 100})))
}

func replicationRows(name string, masters []*master, load sendLoad) []row {
	costs, rates := make([][]float64, len(masters)), make([]float64, len(masters))
	for range rounds {
		for i, m := range masters {
			s := m.round(load, sized(400_000, 160_000))
			costs[i], rates[i] = append(costs[i], s.perMessage()), max(rates[i], s.rate())
		}
	}
	alone := slices.Min(costs[0])
	rows := []row{
		{work: name + "no slave", unit: "µs", ours: alone},
		{work: name + "no slave", unit: "messages/s", ours: rates[0]},
	}
	for i, work := range []string{"a slave that is not awaited", "an awaited slave"} {
		rows = append(rows,
			row{work: name + work, unit: "µs", ours: slices.Min(costs[i+1]), atMost: alone + 1},
			row{work: name + work, unit: "messages/s", ours: rates[i+1], atLeast: 200_000})
	}
	return rows
}

// TestReplicationCopy measures blocking producers while a new slave copies WHEELMQ_BENCH_COPY_MIB of log, which takes
// 2.5 times that much disk. The slave is frozen in every other window, so that other load on the machine cancels out.
// With WHEELMQ_BENCH_IDLE_SLAVE=1 it takes no core from the master and the clients, as on a machine of its own.
func TestReplicationCopy(t *testing.T) {
	requireBench(t)
	const window = 32_000 // messages
	m, size := startMaster(t), int64(envInt("WHEELMQ_BENCH_COPY_MIB", sized(1024, 400)))<<20
	m.createTopic(t, "Old", conns)
	for m.status().MaxOffset < size {
		sendLoad{size: 1024, batch: 20}.send(t, m.subject, "Old", conns, window)
	}
	flushed()
	requests := lists.Of(conns, func(i int) prepared { return sendLoad{size: 128, batch: 1}.request("Old", i) })
	m.withSlave(1)
	if envInt("WHEELMQ_BENCH_IDLE_SLAVE", 0) == 1 {
		runWhenIdle(t, m.slave[0])
	}
	sendWhile := func(slave syscall.Signal, total *sample) time.Duration {
		require.NoError(t, syscall.Kill(m.slave[0], slave))
		before := cpuTime(t, m.pids)
		took := pipeline(t, m.broker, requests, 1, window/conns)
		*total = sample{messages: total.messages + window, wall: total.wall + took, cpu: total.cpu + cpuTime(t, m.pids) - before}
		return took
	}
	var ratios []float64
	var frozen, copying sample
	from := m.copied()
	for len(ratios) == 0 || m.copied() < size && !t.Failed() {
		without, with := sendWhile(syscall.SIGSTOP, &frozen), sendWhile(syscall.SIGCONT, &copying)
		ratios = append(ratios, without.Seconds()/with.Seconds())
	}
	slices.Sort(ratios)
	printRows([]row{
		{work: fmt.Sprintf("a new slave copies %d MiB", size>>20), unit: "MiB/s", ours: mib(m.copied()-from) / copying.wall.Seconds()},
		{work: "sends while it is frozen", unit: "messages/s", ours: frozen.rate()},
		{work: "sends while it copies", unit: "messages/s", ours: copying.rate(), atLeast: 0.9 * frozen.rate()},
		{work: "the same, median of the windows", unit: "%", ours: 100 * ratios[len(ratios)/2], atLeast: 90},
		{work: "the master's CPU while it is frozen", unit: "µs a send", ours: frozen.perMessage()},
		{work: "the master's CPU while it copies", unit: "µs a send", ours: copying.perMessage()},
	})
}
