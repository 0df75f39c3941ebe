package bench

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

const (
	// mostGrowth is what ten times the size may cost.
	mostGrowth = 12
	// noticeable is what a collection or a periodic save may add to any step. The smaller server may have escaped it.
	noticeable = 100 * time.Millisecond
	// slowestPage bounds the CPU time of a console page.
	slowestPage = 500 * time.Millisecond
)

// A stepCost is the CPU time of one step, the server's and a command's together.
type stepCost struct {
	step string
	cpu  time.Duration
}

// A sweep takes one site through all steps.
type sweep struct {
	*site
	only     *regexp.Regexp // selects among the steps that change nothing
	costs    []stepCost
	commands time.Duration // CPU time of the commands so far
	memory   int64         // the largest anonymous memory after a step, bytes
}

// TestGrowth compares the CPU time of requests, routes, pages and commands on two servers, of which one has ten times
// the topics, groups, clients, offsets, locks, polls, timers and users. WHEELMQ_BENCH_TOPICS sizes the larger one, and
// the regular expression WHEELMQ_BENCH_STEPS selects queries.
func TestGrowth(t *testing.T) {
	requireBench(t)
	topics := envInt("WHEELMQ_BENCH_TOPICS", sized(25_000, 5000))
	small, large := runSweep(t, topics/10), runSweep(t, topics)
	fmt.Printf("\n| CPU ms | %d topics | %d topics | ratio |\n|---|---|---|---|\n", small.topics, large.topics)
	for i, c := range large.costs {
		ratio := float64(c.cpu) / float64(small.costs[i].cpu)
		fmt.Printf("| %s | %.1f | %.1f | %.1f |\n", c.step, small.costs[i].cpu.Seconds()*1000, c.cpu.Seconds()*1000, ratio)
		assert.AtMost(t, c.cpu, mostGrowth*(small.costs[i].cpu+noticeable), "%s costs %.1f times as much at ten times the size", c.step, ratio)
		assert.False(t, strings.HasPrefix(c.step, "/console/") && c.cpu > slowestPage, "%s takes %v", c.step, c.cpu)
	}
	fmt.Printf("| anonymous memory, MB | %d | %d | %.1f |\n", small.memory/1e6, large.memory/1e6, float64(large.memory)/float64(small.memory))
	assert.AtMost(t, large.memory, min(500e6, mostGrowth*small.memory), "the server used %d MB", large.memory/1e6)
}

func runSweep(t *testing.T, topics int) *sweep {
	s := &sweep{site: startSite(t, topics), only: regexp.MustCompile(os.Getenv("WHEELMQ_BENCH_STEPS"))}
	s.fill()
	s.requests()
	s.pages()
	s.commandLines()
	s.tearDown()
	return s
}

func (s *sweep) measure(do func()) time.Duration {
	s.keepAlive()
	before := cpuTime(s.t, s.PIDs()) + s.commands
	do()
	s.memory = max(s.memory, rssAnon(s.t, s.PIDs()))
	return cpuTime(s.t, s.PIDs()) + s.commands - before
}

func (s *sweep) note(step string, cpu time.Duration) {
	s.t.Logf("%d topics: %s: %v, %d MB", s.topics, step, cpu.Round(time.Millisecond), s.memory/1e6)
	s.costs = append(s.costs, stepCost{step, cpu})
}

// change measures n changes, with the saves that follow them.
func (s *sweep) change(step string, n int, do func(i int)) {
	s.note(step, s.measure(func() {
		each(n, do)
		flushed()
	}))
}

// query takes the cheapest of several runs, which had the least of the server's other work in it.
func (s *sweep) query(step string, do func()) {
	if s.only.MatchString(step) {
		s.note(step, min(s.measure(do), s.measure(do), s.measure(do)))
	}
}

func (s *sweep) fill() {
	s.change("create topics", s.topics, s.createTopic)
	s.change("create groups", s.groups, s.createGroup)
	each(s.groups/20, s.createUser)
	s.change("create ten more users and ACLs", 10, func(i int) { s.createUser(s.groups + i) })
	s.change("write to every queue", siteQueues*s.topics, func(i int) { s.send(topicName(i/siteQueues), i%siteQueues) })
	s.change("send timers", s.topics/10, func(i int) { s.send(topicName(i), 0, "TIMER_DELAY_SEC", "3000", "WMQ_TIMER_KEY", "key") })
	s.note("heartbeats", s.measure(s.connect))
	s.change("commit", siteQueues*s.groups, func(i int) {
		s.commit(groupName(i/siteQueues), sharedTopic, i%siteQueues)
		s.commit(groupName(i/siteQueues), topicName(i/siteQueues), i%siteQueues)
	})
	s.note("fill a wide topic and group", s.measure(s.fillWide))
	s.change("lock", s.groups, s.lock)
	s.change("pop", s.groups/10, s.pop)
	s.change("send back", s.groups/5, s.sendBack)
	s.change("poll", s.groups, s.poll)
	s.note("11 s of periodic work", s.measure(func() { time.Sleep(11 * time.Second) }))
}

// wholeTables are the requests whose answers grow with a site.
var wholeTables = map[int32]string{
	remoting.GetAllTopicConfig: "", remoting.GetAllSubscriptionGroupConfig: "", remoting.GetAllConsumerOffset: "",
	remoting.GetBrokerRuntimeInfo: "", remoting.GetTimerMetrics: "", remoting.GetAllProducerInfo: "",
	remoting.GetBrokerConsumeStats: "isOrder=false", remoting.GetSystemTopicListFromBroker: "",
	remoting.CleanExpiredConsumeQueue: "", remoting.CleanUnusedTopic: "", remoting.GetAllMessageRequestMode: "",
	remoting.AuthListUser: "", remoting.AuthListACL: "", remoting.GetProducerConnectionList: "producerGroup=producers",
	remoting.GetTopicStatsInfo: "topic=Wide", remoting.GetConsumeStats: "consumerGroup=wide",
	remoting.GetConsumerConnectionList: "consumerGroup=wide", remoting.QueryTopicsByConsumer: "group=wide",
	remoting.QueryTopicConsumeByWho: "topic=Shared", remoting.QueryConsumeTimeSpan: "topic=Wide group=wide",
	remoting.QueryCorrectionOffset: "topic=Shared compareGroup=group0",
}

// aboutOneName are requests about one topic or group. Tools make them for each name, so each must cost the same at any size.
var aboutOneName = []int32{
	remoting.QueryConsumerOffset, remoting.SearchOffsetByTimestamp, remoting.GetMaxOffset, remoting.GetMinOffset,
	remoting.GetEarliestMsgStoretime, remoting.GetConsumerListByGroup, remoting.GetTopicStatsInfo, remoting.GetConsumerConnectionList,
	remoting.GetConsumeStats, remoting.QueryTopicConsumeByWho, remoting.QueryConsumeTimeSpan, remoting.QueryCorrectionOffset,
	remoting.QueryConsumeQueue, remoting.QueryTopicsByConsumer, remoting.QuerySubscriptionByConsumer, remoting.GetTopicConfig,
	remoting.GetSubscriptionGroupConfig, remoting.PollingInfo, remoting.PullMessage,
}

func (s *sweep) requests() {
	for _, code := range slices.Sorted(maps.Keys(wholeTables)) {
		s.query(remoting.RequestCodeName(code), func() { s.must(s.broker, code, wire.Fields("%s", wholeTables[code]), nil) })
	}
	for _, code := range []int32{remoting.GetAllTopicListFromNameserver, remoting.GetTopicsByCluster, remoting.GetUnitTopicList} {
		s.query(remoting.RequestCodeName(code), func() { s.must(s.nameServer, code, wire.Fields("cluster=DefaultCluster"), nil) })
	}
	forEachName := func(c *wire.Conn, code int32) {
		s.query(remoting.RequestCodeName(code)+" for each group", func() {
			each(s.groups, func(i int) {
				s.must(c, code, wire.Fields("topic=%s group=%s consumerGroup=%[2]s compareGroup=%[2]s queueId=1 timestamp=0 index=0 count=1 "+
					"maxMsgNums=1 queueOffset=0 sysFlag=0 commitOffset=0 suspendTimeoutMillis=0 subVersion=0", topicName(i), groupName(i)), nil)
			})
		})
	}
	for _, code := range aboutOneName {
		forEachName(s.broker, code)
	}
	forEachName(s.nameServer, remoting.GetRouteInfoByTopic)
	s.query("a pull with four tags for each topic", func() {
		var tags strings.Builder
		for i := range 4 * s.topics {
			fmt.Fprint(&tags, "t", i, "||")
		}
		fmt.Fprint(&tags, time.Now().UnixNano()) // no cache has it
		s.broker.MustPull(s.t, wire.Pull{Group: wideGroup, Topic: sharedTopic, Subscription: tags.String()})
	})
}

var paths = strings.Fields(`/metrics /health /ready
	/admin/dead-letters /admin/named /admin/pending /admin/pending/counts
	/admin/pending/histogram /admin/lateness /admin/parked /admin/jobs /admin/replication /admin/scrub
	/console/overview /console/delays /console/named /console/jobs /console/topics /console/topics?kind=retry
	/console/topic?topic=Shared /console/topic?topic=Wide /console/find?q=key /console/send /console/groups
	/console/group?group=wide /console/group?group=group0 /console/reset?group=wide&topic=Wide&target=start /console/dead
	/console/dead?group=group0 /console/parked /console/transactions /console/connections /console/replicas /console/config`)

func (s *sweep) pages() {
	for _, path := range paths {
		s.query(path, func() { s.get(path) })
	}
	s.query("/console/message by its offset", func() { s.get("/console/message?id=" + s.message.MsgID) })
	s.query("/console/message by its unique key", func() { s.get("/console/message?id=" + uniqueKey) })
}

func (s *sweep) get(path string) {
	status, body := peer.HTTP(s.t, http.MethodGet, s.HTTPAddr+path, "")
	assert.Equal(s.t, status, http.StatusOK, path)
	assert.False(s.t, strings.HasPrefix(path, "/console/") && len(body) > 200<<10, "%s: %d bytes", path, len(body))
}

var commandLines = []string{
	"topics", "topics Shared", "topics Wide", "groups", "groups wide", "lag", "lag wide", "doctor", "cluster", "tail Wide",
	"timers count", "timers list", "dlq list", "parked list", "jobs",
}

func (s *sweep) commandLines() {
	for _, line := range commandLines {
		s.query("wheelmq "+line, func() { s.run(strings.Fields(line)...) })
	}
	s.query("wheelmq why", func() { s.run("why", s.message.MsgID) })
}

func (s *sweep) run(args ...string) {
	bin := require.Value(peer.Binary())(s.t)
	cmd := exec.CommandContext(s.t.Context(), bin, append(args, "-n", s.NameServerAddr)...)
	out, err := cmd.CombinedOutput()
	assert.NoError(s.t, err, "%v: %v: %.300s", args, err, out)
	s.commands += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

func (s *sweep) tearDown() {
	s.change("wake the polls", 1, func(int) { s.send(sharedTopic, 0) })
	leaving := s.clients[len(s.clients)/2:]
	s.clients = s.clients[:len(s.clients)/2]
	s.change("disconnect", len(leaving), func(i int) { leaving[i].Close() })
	s.change("delete ten groups", 10, func(i int) {
		s.must(s.broker, remoting.DeleteSubscriptionGroup, wire.Fields("groupName=%s cleanOffset=true", groupName(i)), nil)
	})
	s.change("delete ten topics", 10, func(i int) {
		s.must(s.broker, remoting.DeleteTopicInBroker, wire.Fields("topic=%s", topicName(i)), nil)
	})
	s.end("stop", s.Stop)
	s.Launch()
	s.note("start", cpuTime(s.t, s.PIDs()))
	s.dial()
	each(s.topics, func(i int) { s.send(topicName(i), 0) })
	s.Kill()
	s.Launch()
	s.note("start after a kill", cpuTime(s.t, s.PIDs()))
	s.Kill()
}

// end measures the end of the server, whose CPU time the kernel then adds to that of this process's children.
func (s *sweep) end(step string, do func()) {
	children := func() time.Duration {
		var usage syscall.Rusage
		require.NoError(s.t, syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage))
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	before := children() + cpuTime(s.t, s.PIDs())
	do()
	s.note(step, children()-before)
}
