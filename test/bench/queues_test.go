package bench

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// The goals for 100,000 written queues, and for ten times as many as some number.
const (
	manyQueuesMemory = 500 << 20
	tenfoldCost      = 12
)

// manyQueues is a server whose queues all get the same number of messages.
type manyQueues struct {
	t              *testing.T
	target         *peer.Target
	topics, queues int
	written        int // messages in each queue
}

// startCost is what a start after a kill took.
type startCost struct {
	wall, cpu time.Duration
	memory    int64 // RssAnon, bytes
}

// TestManyQueues kills a server whose queues are all written: first while they are in memory only, and then after a clean
// stop has given each its file. The stop of a million queues would write 8 GB, so it is killed, as systemd would do.
func TestManyQueues(t *testing.T) {
	requireBench(t)
	fmt.Printf("\n| queues | step | s | CPU s | RssAnon MiB |\n|---|---|---|---|---|\n")
	var smaller [2]startCost
	for _, topics := range []int{2500, 25_000} {
		t.Run(fmt.Sprint(topics*4), func(t *testing.T) {
			m := newManyQueues(t, topics, 4)
			inMemory := m.writeAndKill("start after a kill")
			m.stop()
			m.start("clean start")
			costs := [2]startCost{inMemory, m.writeAndKill("start after a kill, with files")}
			for i, cost := range costs {
				cost.check(t, smaller[i])
			}
			smaller = costs
			m.target.Kill()
		})
	}
	t.Run("million", func(t *testing.T) {
		m := newManyQueues(t, 1000, 1000)
		m.writeAndKill("start after a kill")
		m.killWhileStopping()
		m.start("start after a killed stop")
		m.step("a pull from each", m.read)
		m.target.Kill()
	})
}

// check compares a start with the goals, and with that of a tenth of the queues if there was one.
func (c startCost) check(t *testing.T, tenth startCost) {
	assert.AtMost(t, c.memory, manyQueuesMemory, "the start took %.0f MiB", mib(c.memory))
	if tenth.cpu > 0 && (c.cpu > tenfoldCost*(tenth.cpu+noticeable) || c.memory > tenfoldCost*tenth.memory) {
		t.Errorf("ten times the queues took %v and %.0f MiB, against %v and %.0f MiB", c.cpu, mib(c.memory), tenth.cpu, mib(tenth.memory))
	}
}

func newManyQueues(t *testing.T, topics, queues int) *manyQueues {
	return &manyQueues{t: t, target: peer.StartIn(t, peer.Ours, homeWithTopics(t, topics, queues), nil), topics: topics, queues: queues}
}

// homeWithTopics writes the topics into the table of a new store, because each request to create one would wait for the disk.
func homeWithTopics(t *testing.T, topics, queues int) string {
	table := make(map[string]any)
	for i := range topics {
		name := fmt.Sprint("Many", i)
		table[name] = map[string]any{"topicName": name, "readQueueNums": queues, "writeQueueNums": queues, "perm": 6}
	}
	text := require.Value(json.Marshal(map[string]any{"topicConfigTable": table}))(t)
	home := peer.HomeDir(t)
	fixture.Write(t, filepath.Join(home, "store", "config", "topics.json"), string(text))
	return home
}

func (m *manyQueues) writeAndKill(name string) startCost {
	m.step("a message to each", m.write)
	m.target.Kill()
	cost := m.start(name)
	m.step("a pull from each", m.read)
	return cost
}

func (m *manyQueues) write() {
	m.requestAll(m.topics*m.queues, wire.SendMessageV2, []byte("body"), func(i int) []byte {
		return sendFields(fmt.Sprint("Many", i/m.queues), i%m.queues, "")
	})
	m.written++
}

// read pulls the last message of each queue.
func (m *manyQueues) read() {
	pulled := m.requestAll(m.topics*m.queues, wire.PullMessage, nil, func(i int) []byte {
		return fmt.Appendf(nil, `"consumerGroup":"Many","topic":"Many%d","queueId":"%d","queueOffset":"%d","commitOffset":"0","maxMsgNums":"1",`+
			`"sysFlag":"%d","suspendTimeoutMillis":"0","subscription":"*","subVersion":"1","expressionType":"TAG"`,
			i/m.queues, i%m.queues, m.written-1, wire.PullSubscription)
	})
	require.Equal(m.t, pulled, m.topics*m.queues, "%d of %d queues have their last message", pulled, m.topics*m.queues)
}

// requestAll makes n requests, 500 at a time, and counts the answers that have a body.
func (m *manyQueues) requestAll(n, code int, body []byte, fields func(i int) []byte) (bodies int) {
	const window = 500
	c := dialMultiplexer(m.t, subjectOf(m.target))
	defer c.close()
	answers := make(chan bool, window)
	for sent, answered := 0, 0; answered < n; answered++ {
		for ; sent < min(n, answered+window); sent++ {
			c.request(code, fields(sent), body, func(_, body []byte) { answers <- len(body) > 0 })
		}
		if await.Receive(m.t, "an answer", answers) {
			bodies++
		}
	}
	return bodies
}

// start starts the server and prints the cost.
func (m *manyQueues) start(name string) startCost { return m.measure(name, 0, m.target.Launch) }

// step prints what an action costs the running server.
func (m *manyQueues) step(name string, action func()) {
	m.measure(name, cpuTime(m.t, m.target.PIDs()), action)
}

func (m *manyQueues) measure(name string, cpuBefore time.Duration, action func()) startCost {
	c := startCost{timed(action), cpuTime(m.t, m.target.PIDs()) - cpuBefore, rssAnon(m.t, m.target.PIDs())}
	fmt.Printf("| %d | %s | %.2f | %.2f | %.0f |\n", m.topics*m.queues, name, c.wall.Seconds(), c.cpu.Seconds(), mib(c.memory))
	return c
}

// killWhileStopping kills the server when its stop has written the queues of some topics.
func (m *manyQueues) killWhileStopping() {
	written := func() int {
		topics := require.Value(os.ReadDir(filepath.Join(m.target.StoreDir, "consumequeue")))(m.t)
		return len(topics)
	}
	enough := written() + 20
	require.NoError(m.t, syscall.Kill(m.target.PIDs()[0], syscall.SIGTERM))
	for began := time.Now(); written() < enough; time.Sleep(50 * time.Millisecond) {
		require.AtMost(m.t, time.Since(began), 2*time.Minute, "the stop writes no queues")
	}
	m.target.Kill()
}

func (m *manyQueues) stop() {
	fmt.Printf("| %d | clean stop | %.2f | | |\n", m.topics*m.queues, timed(m.target.Stop).Seconds())
}
