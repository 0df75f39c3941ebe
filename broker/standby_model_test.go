package broker_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// failoverModel plays clients against a pair. A message counts once the slave has its record; the copies that the
// services make may be lost with their master at any time.
type failoverModel struct {
	*pair
	rand *rand.Rand

	sent    map[string][]string // by topic: D delayed, X committed, T popped
	halves  []half              // an even index commits, an odd one rolls back
	holding []receipt
	acked   map[receipt]bool // by group and body
	clean   bool             // every failover followed a sync
}

func TestStandby_Model(t *testing.T) {
	t.Parallel()
	for seed := range *standbySeeds {
		if testing.Short() && seed == 3 {
			break
		}
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			m := failoverModel{
				pair: newPair(t), rand: rand.New(rand.NewPCG(seed, 0)), clean: seed%3 == 0,
				sent: map[string][]string{}, acked: map[receipt]bool{},
			}
			for _, name := range []string{"D", "X", "T"} {
				m.master.sendAll(name, m.next(name))
			}
			m.sync()
			for range 120 {
				m.step()
			}
			m.finish()
		})
	}
}

var standbySeeds = flag.Uint64("standby.seeds", 9, "runs of TestStandby_Model")

func (m *failoverModel) next(name string) string {
	body := fmt.Sprintf("%s%04d", name, len(m.sent[name]))
	m.sent[name] = append(m.sent[name], body)
	return body
}

func (m *failoverModel) step() {
	switch n := m.rand.IntN(20); {
	case n < 5:
		m.produce()
	case n < 7 && len(m.halves) > 0:
		m.end(m.rand.IntN(len(m.halves)))
	case n < 10:
		m.take(m.rand.IntN(2) == 0, 1+m.rand.Int32N(3))
	case n < 12:
		m.ackSome(0.6)
	case n < 15:
		m.master.advance(time.Duration(1+m.rand.IntN(40_000)) * time.Millisecond)
	case n < 17:
		m.sync()
	case n < 18:
		[]func(){m.slave.kill, m.slave.restart}[m.rand.IntN(2)]()
	default:
		if m.clean {
			m.sync()
		}
		m.failover()
		m.sync() // only then may the old master be elected
	}
}

func (m *failoverModel) produce() {
	m.master.send("D", 0, m.next("D"), 1+m.rand.IntN(6))
	m.master.sendAll("T", m.next("T"))
	key := fmt.Sprint("rolled back ", len(m.halves))
	if len(m.halves)%2 == 0 {
		key = m.next("X")
	}
	m.halves = append(m.halves, m.master.produce("P").prepare("X", key))
	m.ship()
}

func (m *failoverModel) end(i int) {
	if p := m.master.produce("P"); i%2 == 0 {
		p.commit(m.halves[i])
	} else {
		p.rollback(m.halves[i])
	}
}

func (m *failoverModel) take(order bool, most int32) int {
	list := m.master.receive(fmt.Sprint("G", order), most, order)
	for _, r := range list {
		require.False(m.t, m.clean && m.acked[receipt{group: r.group, body: r.body}], "%v returns although it was acknowledged", r)
	}
	m.holding = append(m.holding, list...)
	// Two masters must not give one pop time to different retries at one offset.
	m.master.advance(time.Millisecond)
	return len(list)
}

// ackSome acknowledges a share of the messages that are still invisible.
func (m *failoverModel) ackSome(share float64) {
	for _, r := range m.holding {
		if m.rand.Float64() < share && m.master.broker.NowMillis() < r.popTime+60_000 {
			m.master.acknowledge(r)
			m.acked[receipt{group: r.group, body: r.body}] = true
		}
	}
	m.holding = nil
}

func (m *failoverModel) finish() {
	for i := range m.halves {
		m.end(i)
	}
	m.master.advance(3 * time.Minute)
	for m.take(true, 32)+m.take(false, 32) > 0 {
		m.ackSome(1)
	}
	for _, name := range []string{"D", "X"} {
		assert.EqualSlices(m.t, slices.Sorted(slices.Values(m.master.bodies(name))), m.sent[name], "topic %s", name)
	}
	if want := 2 * len(m.sent["T"]); len(m.acked) != want || m.master.broker.OpenTransactions() != 0 {
		m.t.Errorf("%d of %d pops are done, %d transactions open", len(m.acked), want, m.master.broker.OpenTransactions())
	}
}

// A new master writes no op record for a commit below its oldest open transaction. A replica that reads the log later
// must not take that transaction for open.
func TestStandby_KnowsACommitThatNoOpRecordLists(t *testing.T) {
	t.Parallel()
	first := newLab(t)
	frozen(first) // it writes op records and its progress only at a stop
	p := pairOf(t, first, newLab(t))
	unlisted := first.produce("P").prepare("X", "once")
	p.ship()
	await.Until(t, "the open transaction", func() bool { return p.slave.broker.OpenTransactions() == 1 })
	first.produce("P").commit(unlisted)
	p.ship()
	await.Until(t, "the commit", func() bool { return p.slave.broker.OpenTransactions() == 0 })

	second := p.failover()
	producer := second.produce("P")
	producer.rollback(producer.prepare("X", "never"))
	p.locked(second.restart)
	p.ship()
	first.kill()
	p.failover().produce("P").commit(unlisted)
	first.want("X", "once")
}
