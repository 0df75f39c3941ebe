package broker_test

import (
	"flag"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

// transactions is how many TestTransaction_Many makes; make crash makes 100,000.
var transactions = flag.Int("transactions", 3000, "transactions of TestTransaction_Many")

// TestTransaction_Many has many transactions committed, rolled back, left to the checks, some of them
// delayed, over kills: those committed are in the topic once, those rolled back never, and every
// producer is asked on time.
func TestTransaction_Many(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.config.TransactionCheckMax = 60_000
	// These clients send no heartbeats and must not expire on a slow machine.
	l.config.ChannelExpiredTimeout = int64(time.Hour / time.Millisecond)
	l.openUntilTheEnd()
	m := &many{lab: l, p: l.produce("P"), rng: rand.New(rand.NewPCG(1, 2)), fates: make(map[string]fate), born: make(map[string]int64), asked: make(map[string]bool)}
	step := max(1, *transactions/20)
	for from := 0; from < *transactions; from += step {
		for i := from; i < min(from+step, *transactions); i++ {
			m.deal(i)
		}
		m.advance(time.Duration(m.rng.Int64N(20_000)) * time.Millisecond)
		m.answer(t)
		if m.rng.IntN(2) == 0 {
			m.kill()
			m.p = m.produce("P")
		}
	}
	for range 4 {
		m.advance(31 * time.Second)
		m.answer(t)
	}
	m.advance(time.Minute) // the last delays
	m.conclude(t)
}

// many is the producer's side.
type many struct {
	*lab
	p     *producer
	rng   *rand.Rand
	fates map[string]fate // by body
	born  map[string]int64
	asked map[string]bool
	late  int64 // of first checks, ms at most
}

// deal starts one transaction and may end it.
func (m *many) deal(i int) {
	body := "m" + strconv.Itoa(i)
	var delay []string
	switch m.rng.IntN(8) {
	case 0:
		delay = []string{message.PropertyDelay, "2"}
	case 1:
		delay = []string{message.PropertyTimerDelayMs, strconv.Itoa(1 + m.rng.IntN(20_000))}
	}
	h := m.p.prepare("T", body, delay...)
	m.born[body] = m.broker.NowMillis()
	m.fates[body] = undecided
	switch m.rng.IntN(4) {
	case 0, 1:
		m.fates[body] = committed
		for range 1 + m.rng.IntN(2) {
			m.p.commit(h)
		}
	case 2:
		m.fates[body] = rolledBack
		m.p.rollback(h)
		// A kill may lose it, which causes an immediate check.
		m.asked[body] = true
	}
}

// answer answers all checks and verifies their times.
func (m *many) answer(t *testing.T) {
	t.Helper()
	for _, q := range m.p.questions() {
		if m.fates[q.body] == undecided && m.rng.IntN(3) > 0 {
			m.fates[q.body] = 1 + fate(m.rng.IntN(2))
		}
		// A kill may lose the latest check count.
		if !m.asked[q.body] {
			m.asked[q.body] = true
			m.late = max(m.late, q.at-m.born[q.body]-m.config.TransactionTimeOut)
		}
		how := map[fate]int32{committed: message.SysFlagCommit, rolledBack: message.SysFlagRollback}[m.fates[q.body]]
		if how == 0 {
			continue
		}
		h := half{q.header.TranStateTableOffset, q.header.CommitLogOffset, q.body}
		reply := m.p.end(h, how, true)
		require.Equal(t, reply.Code, 0, "answer about %s: %d, %s", q.body, reply.Code, reply.Remark)
	}
}

// conclude compares the topic with what was decided.
func (m *many) conclude(t *testing.T) {
	t.Helper()
	times := make(map[string]int)
	for _, body := range m.bodies("T") {
		times[body]++
	}
	count := make(map[fate]int)
	for body, f := range m.fates {
		count[f]++
		assert.Equal(t, times[body], map[fate]int{committed: 1}[f], "%s is in the topic this many times", body)
	}
	t.Logf("%d committed, %d rolled back, %d open, first checks at most %d ms late", count[committed], count[rolledBack], count[undecided], m.late)
	assert.AtLeast(t, m.late, 0)
	assert.AtMost(t, m.late, 1000)
	// Ends that a kill lost are checked again.
	assert.AtMost(t, int(m.broker.OpenTransactions()), count[undecided], "transactions are open")
}
