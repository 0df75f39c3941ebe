package bench

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// The kinds of server besides peer.Ours and peer.Real.
const (
	nullKind   = "null"
	beforeKind = "before" // the build in WHEELMQ_BENCH_BEFORE
)

// subject is a server under load: ours, the peer or the null server.
type subject struct {
	kind, broker, nameServer string
	pids                     []int
	topics                   map[string]bool // created
	offsets                  map[string]*int // of the steady loads' groups
	warming                  bool            // the round is not counted
	secured                  bool            // clients use TLS and sign their requests
}

func subjectOf(target *peer.Target) subject {
	return subject{
		kind: target.Kind, broker: target.BrokerAddr, nameServer: target.NameServerAddr, pids: target.PIDs(),
		topics: map[string]bool{}, offsets: map[string]*int{},
	}
}

// withNull starts the null server, unless WHEELMQ_BENCH_FLOOR=0, and returns it after the others.
func withNull(t *testing.T, servers []*peer.Target) (subjects []subject) {
	subjects = lists.Map(servers, subjectOf)
	if envInt("WHEELMQ_BENCH_FLOOR", 1) == 0 {
		return subjects
	}
	addr, pids := startSelf(t, nullEnv)
	return append(subjects, subject{kind: nullKind, broker: addr, nameServer: addr, pids: pids, offsets: map[string]*int{}})
}

// admin returns a connection with all permissions.
func (s subject) admin(t *testing.T) *wire.Conn {
	c := wire.Dial(t, s.broker)
	if s.secured {
		c.SignAs(superUser, benchSecret)
	}
	return c
}

func (s subject) createTopic(t *testing.T, topic string, queues int) {
	if s.kind == nullKind || s.topics[topic] {
		return
	}
	c := s.admin(t)
	defer c.Close()
	c.MustCreateTopic(t, topic, queues)
	s.topics[topic] = true
}

// configure changes a key of the running broker.
func (s subject) configure(t *testing.T, setting string) {
	c := s.admin(t)
	defer c.Close()
	c.Call(t, int(remoting.UpdateBrokerConfig), nil, []byte(setting)).Must(t)
}

// backlog returns a topic with messages of 128 B. They were sent one by one, so the queues interleave in the log.
func (s subject) backlog(t *testing.T, messages int) (topic string) {
	topic = fmt.Sprint("Backlog", messages)
	if s.kind != nullKind && !s.topics[topic] {
		sendLoad{size: 128, batch: 1}.round(t, s, topic, messages)
	}
	return topic
}

// cpu is the time that the server has used. It leaves out a JVM's compilers, which rest in a long-running broker.
func (s subject) cpu(t *testing.T) time.Duration { return cpuTime(t, s.pids) - s.compilerTime(t) }

func (s subject) compilerTime(t *testing.T) time.Duration {
	if s.kind != peer.Real {
		return 0
	}
	threads := threadTimes(t, s.pids)
	return threads["C1 CompilerThre"] + threads["C2 CompilerThre"]
}

func (s subject) flushed() {
	if s.kind != nullKind && !s.warming {
		flushed()
	}
}

// alone freezes the other servers until resume. An idle RocketMQ takes a tenth of a core or more, which a rate shows.
func (s subject) alone(t *testing.T, all []subject) (resume func()) {
	signal := func(signal syscall.Signal) {
		for _, other := range all {
			if other.kind != s.kind {
				other.signal(t, signal)
			}
		}
	}
	signal(syscall.SIGSTOP)
	return func() { signal(syscall.SIGCONT) }
}

func (s subject) signal(t *testing.T, signal syscall.Signal) {
	for _, pid := range s.pids {
		require.NoError(t, syscall.Kill(pid, signal))
	}
}

// measure takes the time of some work, and the server's CPU until the work is flushed.
func (s subject) measure(t *testing.T, messages int, work func()) sample {
	before := s.cpu(t)
	wall := timed(work)
	s.flushed()
	return sample{messages: messages, wall: wall, cpu: s.cpu(t) - before}
}

func timed(work func()) time.Duration {
	start := time.Now()
	work()
	return time.Since(start)
}

// bothSubjects is bothServers for loads that the null server cannot take.
func bothSubjects(t *testing.T, conf map[string]string) []subject {
	return lists.Map(bothServers(t, conf), subjectOf)
}

// serverKinds returns ours and, unless WHEELMQ_BENCH_PEER=0, the real one.
func serverKinds() []string {
	if envInt("WHEELMQ_BENCH_PEER", 1) == 0 {
		return []string{peer.Ours}
	}
	return []string{peer.Ours, peer.Real}
}

// bothServers starts the serverKinds.
func bothServers(t *testing.T, conf map[string]string) (servers []*peer.Target) {
	for _, kind := range serverKinds() {
		servers = append(servers, peer.StartForBenchmark(t, kind, conf))
	}
	return servers
}

// createTopics makes topics with a queue for each connection.
func createTopics(t *testing.T, target *peer.Target, topics ...string) {
	for _, topic := range topics {
		subjectOf(target).createTopic(t, topic, conns)
	}
}

// awaitStored waits until each queue holds its share of the messages.
func awaitStored(t *testing.T, c *wire.Conn, topic string, total int, pause time.Duration) {
	for queue := range conns {
		for c.MaxOffset(t, topic, queue) < int64(total/conns) {
			time.Sleep(pause)
		}
	}
}

// metric is the value of one of our server's metrics, or the first of several; name may end with labels as
// they are written behind those that all of a broker's metrics have.
func metric(t *testing.T, target *peer.Target, name string) float64 {
	t.Helper()
	name, labels, _ := strings.Cut(strings.TrimSuffix(name, "}"), "{")
	value, found := peer.Metric(t, target.HTTPAddr, name, labels)
	require.True(t, found, "no metric %s{%s}", name, labels)
	return value
}

// flushed waits for what a server does behind a round, so that its cost is counted: the flush
// of the log and the index follow within half a second on either server.
func flushed() { time.Sleep(700 * time.Millisecond) }

const (
	hugePage = 2 << 20
	// Linux's advice. Other systems refuse it, and a refusal only leaves the memory colder.
	adviseHugePage, adviseCold = 14, 20
)

// warmed is the mapping of the last warmMemory.
var warmed []byte

// warmMemory touches and frees memory right before a round. In a virtual machine the first touch of a page that the
// host does not back costs up to 17 µs, more than all that any server does for a message.
//
// It takes huge pages, because the page cache wants large blocks. One small page of each stays until the next call,
// because a balloon gives whole free blocks back to the host within seconds.
func warmMemory(t *testing.T) { warmMiB(t, sized(768, 256)) }

// warmMiB is warmMemory for a round that writes more. Three quarters of the memory become large blocks.
func warmMiB(t *testing.T, mib int) {
	if warmed != nil {
		require.NoError(t, unix.Munmap(warmed))
	}
	size, page := envInt("WHEELMQ_BENCH_WARM_MIB", mib)<<20, os.Getpagesize()
	b, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	warmed = b
	require.NoError(t, err)
	_ = unix.Madvise(b, adviseHugePage)
	for at := 0; at < len(b); at += page {
		b[at] = 1
	}
	for block := range slices.Chunk(b, hugePage) {
		_ = unix.Madvise(block[page:], adviseCold) // splits the huge page
		require.NoError(t, unix.Madvise(block[page:], unix.MADV_DONTNEED))
	}
}
