package bench

import (
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// The disk of catchUpRows is an ordinary volume of a cloud.
const (
	slowDiskBytes = 125_000_000 // a second
	slowDiskReads = 3000
)

const backlogTopic = "Behind"

// catchUpRows measures a steady load alone, and while another group reads a backlog from a slow disk.
func catchUpRows(t *testing.T) []row {
	const work = "5,000/s while a group catches up from a slow disk"
	quiet := row{work: "5,000/s, 16 queues: send, p99", unit: "ms"}
	busy := row{work: work + ": send, p99", unit: "ms"}
	late := row{work: work + ": timers beside it, p99", unit: "ms"}
	rate := row{work: work + ": that group's rate", unit: "MiB/s", rate: true, minRatio: 1.5}
	for _, kind := range serverKinds() {
		// One server at a time, so that the disk holds one backlog.
		t.Run(kind, func(t *testing.T) {
			disk := newThrottle(t, t.TempDir())
			target := peer.StartForBenchmark(t, kind, nil)
			s := subjectOf(target)
			// The backlog lasts for the whole measurement at the disk's speed.
			sendLoad{size: steadyBody, batch: 1}.round(t, s, backlogTopic, sized(2_200_000, 600_000))
			load := steadyLoad{topics: 1, queues: 16, groups: 1, rate: 5000}
			if kind == peer.Real {
				load.run(t, s, "WarmUp") // for the JIT compiler
			}
			pageOut(t, target)
			disk.add(t, s.pids)
			*quiet.of(kind) = load.run(t, s, "Quiet").sendP99
			load.beside = func() func() { return catchUp(t, s, rate.of(kind)) }
			got := load.run(t, s, "Busy")
			*busy.of(kind), *late.of(kind) = got.sendP99, got.timerP99
		})
	}
	busy.atMost = 1.5 * quiet.ours
	return []row{quiet, busy, late, rate}
}

// catchUp reads the backlog from its start, with one pull at a time for each queue. stop sets the rate in MiB/s.
func catchUp(t *testing.T, s subject, rate *float64) (stop func()) {
	m, began := dialMultiplexer(t, s), time.Now()
	var bytes, took atomic.Int64
	for queue := range conns {
		offset := 0
		var pull func(header, records []byte)
		pull = func(_, records []byte) {
			if len(records) > 0 {
				bytes.Add(int64(len(records)))
				took.Store(int64(time.Since(began)))
			}
			for ; len(records) > 0; records = records[binary.BigEndian.Uint32(records):] {
				offset++
			}
			m.request(wire.PullMessage, fmt.Appendf(nil,
				`"consumerGroup":"Behind","topic":%q,"queueId":"%d","queueOffset":"%d","commitOffset":"%[3]d","maxMsgNums":"%d",`+
					`"sysFlag":"%d","suspendTimeoutMillis":"15000","subscription":"*","subVersion":"1","expressionType":"TAG"`,
				backlogTopic, queue, offset, pullSize, wire.PullCommitOffset|wire.PullSuspend|wire.PullSubscription), nil, pull)
		}
		pull(nil, nil)
	}
	return func() {
		m.close()
		*rate = float64(bytes.Load()) / (1 << 20) / time.Duration(took.Load()).Seconds()
	}
}
