package node_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/disk/diskwait"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

// The tests in this file are not parallel, because a process has one observer of the disk.

// onLoop is in the stack of every handler that an event loop runs.
const onLoop = "server.(*Server).serveBatch"

// lockOwners matches the methods in a stack that may hold a lock.
var lockOwners = regexp.MustCompile(`\w+\.\(\*\w+\)\.\w+`)

// A loopLab is a server on disk with one event loop for each port.
type loopLab struct {
	guarded
	dir   string
	ports []loopPort // the broker's first
	names atomic.Int64
	// values has the placeholders of the samples other than NAME, each followed by its value.
	values atomic.Pointer[[]string]

	checking sync.RWMutex // read-locked during a check of the loops
	writers  sync.Map     // has the call stacks that have waited for the disk
}

type loopPort struct {
	routes      []*remoting.Route
	conn, other *client.Conn
}

func startLoopLab(t *testing.T, set ...string) *loopLab {
	l := &loopLab{dir: t.TempDir()}
	cfg := onFreePorts(l.dir)
	for _, assignment := range append(set, "brokerName=broker-a", "mappedFileSizeCommitLog=16777216") {
		require.Value(cfg.Set(assignment))(t)
	}
	instance := require.Value(node.Start(t.Context(), node.Config{Config: cfg, Log: testlog.Quiet(), EventLoops: 1}))(t)
	t.Cleanup(func() { assert.NoError(t, instance.Close(context.Background())) })
	l.guarded = guarded{Instance: instance, t: t}
	connect := func(addr string) *client.Conn {
		conn := require.Value(dialerAs("root").Dial(t.Context(), addr))(t)
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
	l.ports = []loopPort{
		{l.Control().Broker().Router().Routes(), connect(l.BrokerAddr()), connect(l.BrokerAddr())},
		{l.NameServerRoutes(), connect(l.NameServerAddr()), connect(l.NameServerAddr())},
	}
	l.values.Store(new([]string))
	return l
}

func (l *loopLab) newName() string { return fmt.Sprint("New", l.names.Add(1)) }

// use fills in the samples for the topic and the group of a name.
func (l *loopLab) use(name string) *strings.Replacer {
	return strings.NewReplacer(append([]string{"NAME", name, "ADDRESS", l.NameServerAddr()}, *l.values.Load()...)...)
}

func (l *loopLab) run(port loopPort, code int32, s sample, name string) *remoting.Command {
	fields, body := s.encode(l.use(name))
	return require.Value(port.conn.Exchange(await.Deadline(l.t), code, fields, body))(l.t)
}

// prepare gives the topic and the group Known a member and every kind of message that the samples refer to.
func (l *loopLab) prepare() {
	do := func(code int32, s sample) *remoting.Command {
		reply := l.run(l.ports[0], code, s, "Known")
		require.Equal(l.t, reply.Code, remoting.Success, "code %d: %s", code, reply.Remark)
		return reply
	}
	do(remoting.HeartBeat, sample{body: beatBody})
	stored, half := do(remoting.SendMessage, sample{body: "x"}), do(remoting.SendMessage, halfMessage)
	timer := do(remoting.SendMessage, sample{"properties=TIMER_DELAY_SEC\x01600\x02UNIQ_KEY\x01" + l.newName(), "x"})
	do(remoting.UpdateConsumerOffset, sample{})
	popped := fieldOf(do(remoting.PopMessage, sample{}), "popTime")
	do(remoting.SendMessage, sample{body: "x"})
	l.values.Store(&[]string{
		"STORED", fmt.Sprint(l.offsetOf(stored)), "HALF", fmt.Sprint(l.offsetOf(half)), "POSITION", fieldOf(half, "queueOffset"),
		"RECALL", fieldOf(timer, "recallHandle"), "POPPED", popped, "HANDLE", "0 " + popped + " 60000 0 0 broker-a 0 0",
	})
}

// checkLoops runs while its caller is about to wait for the disk, with all of that caller's locks held. The event loops must
// respond meanwhile. The first time for a call stack, they must also run all of their handlers.
func (l *loopLab) checkLoops(path string) {
	if !strings.HasPrefix(path, l.dir) || !l.checking.TryRLock() {
		return
	}
	defer l.checking.RUnlock()
	writer := string(debug.Stack())
	if strings.Contains(writer, onLoop) {
		l.t.Errorf("an event loop writes %s:\n%s", path, writer)
		return
	}
	_, repeated := l.writers.LoadOrStore(strings.Join(lockOwners.FindAllString(writer, -1), " "), true)
	ctx, cancel := await.Context()
	defer cancel()
	for _, port := range l.ports {
		if !repeated {
			l.sendAllInline(ctx, port)
		}
		const unknownCode = 9999
		if _, err := port.other.Exchange(ctx, unknownCode, new(remoting.ExtWriter), nil); err != nil {
			l.t.Errorf("an event loop waits for the write of %s: %v\n%s\n\n%s", path, err, busyLoops(), writer)
			return
		}
	}
}

// sendAllInline sends oneway requests, because a response may wait for the disk.
func (l *loopLab) sendAllInline(ctx context.Context, port loopPort) {
	known, fresh := l.use("Busy"), l.use(l.newName())
	for _, route := range lists.Where(port.routes, runsInline) {
		values := known
		if route.Code == remoting.SendMessageV2 || route.Code == remoting.LitePullMessage { // one new topic and one new group
			values = fresh
		}
		for _, s := range samplesOf(route.Code) {
			fields, body := s.encode(values)
			assert.NoError(l.t, port.other.Notify(ctx, route.Code, fields, body))
		}
	}
}

func runsInline(r *remoting.Route) bool {
	return r.Class == remoting.Inline && r.Status != remoting.Refused
}

func busyLoops() []string {
	all := make([]byte, 4<<20)
	stacks := strings.Split(string(all[:runtime.Stack(all, true)]), "\n\n")
	return lists.Where(stacks, func(stack string) bool { return strings.Contains(stack, onLoop) })
}

func TestEventLoop_NeverWaitsForAWrite(t *testing.T) {
	l := startLoopLab(t, protection...)
	l.createParentAndGroup()
	l.addUser("guest")
	l.prepare()
	defer l.checking.Lock()
	defer diskwait.Observe(l.checkLoops)()

	for _, port := range l.ports {
		for _, route := range port.routes {
			if runsInline(route) {
				l.prepare() // an earlier request may have deleted or reset something
			}
			got := make(map[int32]string)
			for _, name := range []string{"Known", l.newName()} {
				for _, s := range samplesOf(route.Code) {
					reply := l.run(port, route.Code, s, name)
					got[reply.Code] = reply.Remark
				}
			}
			if _, served := got[answers[route.Code]]; !served && (runsInline(route) || samples[route.Code] != nil) {
				t.Errorf("add a valid request for %s (%d) to samples; the responses were %v", route.Name, route.Code, got)
			}
		}
	}

	// The first pop after a reset saves the offsets.
	l.prepare()
	for _, code := range []int32{remoting.InvokeBrokerToResetOffset, remoting.PopMessage} {
		assert.Equal(t, l.run(l.ports[0], code, sample{}, "Known").Code, remoting.Success, code)
	}
	assert.AtMost(t, l.Control().Broker().Topics().Len(), 500, "a larger table logs its changes, which would hide a write")
	assert.True(t, len(maps.Collect(l.writers.Range)) > 10, "the test does not see the writes")
}

// pauseWrites makes the writes of a table wait until resume is called, and counts them.
func (l *loopLab) pauseWrites(file string) (writes *atomic.Int64, resume func()) {
	writes = new(atomic.Int64)
	paused, resume := context.WithCancel(l.t.Context())
	l.t.Cleanup(diskwait.Observe(func(path string) {
		if path == filepath.Join(l.dir, "config", file) {
			writes.Add(1)
			<-paused.Done()
		}
	}))
	return writes, resume
}

// begin writes a request and does not wait for its response, which is nil if the connection closes.
func (l *loopLab) begin(code int32, s sample, name string) <-chan *remoting.Command {
	fields, body := s.encode(l.use(name))
	var request remoting.Command
	require.NoError(l.t, remoting.Decode(remoting.AppendRequest(nil, code, 0, 0, fields, body), &request))
	written := make(chan struct{})
	response := await.Go(func() *remoting.Command {
		reply, _ := l.ports[0].conn.Forward(l.t.Context(), &request, func() { close(written) })
		return reply
	})
	<-written
	return response
}

func (l *loopLab) wantHeld(responses ...<-chan *remoting.Command) {
	l.run(l.ports[0], remoting.GetMinOffset, sample{}, "Known") // it follows the others on their connection
	for i, response := range responses {
		select {
		case reply := <-response:
			l.t.Fatalf("request %d has its response before the file is written: %+v", i, reply)
		default:
		}
	}
}

func (l *loopLab) table(file string) string {
	return string(require.Value(os.ReadFile(filepath.Join(l.dir, "config", file)))(l.t))
}

func TestCreation_AcknowledgesPipelinedSendsInOrderOnceTheTopicIsSaved(t *testing.T) {
	l := startLoopLab(t)
	_, resume := l.pauseWrites("topics.json")
	var responses []<-chan *remoting.Command
	for range 20 {
		responses = append(responses, l.begin(remoting.SendMessage, sample{body: "x"}, "Fresh"))
	}
	l.wantHeld(responses...)
	resume()
	for i, response := range responses {
		assert.Equal(t, fieldOf(await.Receive(t, "a response", response), "queueOffset"), fmt.Sprint(i))
		assert.Contains(t, l.table("topics.json"), `"Fresh"`)
	}
}

func TestCreation_FailsSendsUntilTheirTopicIsSaved(t *testing.T) {
	l := startLoopLab(t)
	send := func() *remoting.Command { return l.run(l.ports[0], remoting.SendMessage, sample{body: "x"}, "Fresh") }
	obstacle := filepath.Join(l.dir, "config", "topics.json.tmp")
	require.NoError(t, os.MkdirAll(filepath.Join(obstacle, "content"), 0o700))
	for attempt := range 5 {
		assert.Equal(t, send().Code, remoting.SystemError, attempt)
	}
	require.NoError(t, os.RemoveAll(obstacle))
	send() // which saves the topic
	at := fieldOf(send(), "queueOffset")
	assert.True(t, at == "0" || at == "1", "offset %q: only the first attempt may be stored", at)
	assert.True(t, strings.Contains(l.table("topics.json"), `"Fresh"`))
}

func TestCreation_DoesNotHoldSendsForAFlagOfASavedTopic(t *testing.T) {
	l := startLoopLab(t)
	l.run(l.ports[0], remoting.SendMessage, sample{body: "x"}, "Known")
	topics := l.Control().Broker().Topics()
	await.Until(t, "the end of the write, which follows the response", func() bool { return topics.Unsaved("Known") == nil })
	l.pauseWrites("topics.json")
	topics.MarkOrdered(map[string]string{"Known": "broker-a:4"})
	require.True(t, topics.Unsaved("Known") == nil)
	assert.Equal(t, l.run(l.ports[0], remoting.SendMessage, sample{body: "x"}, "Known").Code, remoting.Success)
}

func TestCreation_KeepsTheOrderOfAHeartbeatAndWhatFollows(t *testing.T) {
	l := startLoopLab(t)
	l.pauseWrites("subscriptionGroup.json")
	hasMember := func(group string) bool {
		reply := l.callAt(l.BrokerAddr(), "", remoting.GetConsumerListByGroup, "consumerGroup="+group, "")
		return strings.Contains(string(reply.Body), `"c"`)
	}
	l.wantHeld(l.begin(remoting.HeartBeat, sample{body: beatBody}, "Leaves"), l.begin(remoting.HeartBeat, sample{body: beatBody}, "Stays"))
	l.run(l.ports[0], remoting.UnregisterClient, sample{}, "Leaves")
	assert.False(t, hasMember("Leaves"))
	assert.True(t, hasMember("Stays"))
	require.NoError(t, l.ports[0].conn.Close())
	await.Until(t, "the end of the membership", func() bool { return !hasMember("Stays") })
}

func TestCreation_SharesWritesInABurstOfGroups(t *testing.T) {
	l := startLoopLab(t)
	l.run(l.ports[0], remoting.SendMessage, sample{body: "the message"}, "Known")
	writes, resume := l.pauseWrites("subscriptionGroup.json")
	var responses []<-chan *remoting.Command
	for range 1000 {
		responses = append(responses, l.begin(remoting.PullMessage, sample{fields: "topic=Known sysFlag=4"}, l.newName()))
	}
	l.wantHeld(responses...)
	resume()
	for _, response := range responses {
		require.True(t, strings.Contains(string(await.Receive(t, "a response", response).Body), "the message"))
	}
	assert.Contains(t, l.table("subscriptionGroup.json"), `"New1000"`)
	assert.AtMost(t, writes.Load(), 3, "the first group, the others, and a snapshot")
}

func TestCreation_DoesNotBringBackATopicDuringItsDeletion(t *testing.T) {
	l := startLoopLab(t)
	send := func(name string) int32 { return l.run(l.ports[0], remoting.SendMessage, sample{body: "x"}, name).Code }
	send("Doomed")
	writes, resume := l.pauseWrites("wheelmqDeletions.json")
	deletion := l.begin(remoting.DeleteTopicInBroker, sample{}, "Doomed")
	await.Until(t, "the write", func() bool { return writes.Load() > 0 })
	assert.Equal(t, send("Doomed"), remoting.TopicNotExist)
	assert.Equal(t, send("Fresh"), remoting.Success)
	assert.Contains(t, l.table("topics.json"), `"Doomed"`, "the deletion can still fail")
	resume()
	assert.Equal(t, await.Receive(t, "the deletion", deletion).Code, remoting.Success)
	assert.False(t, strings.Contains(l.table("topics.json"), `"Doomed"`))
}

func TestCreation_DoesNotAcknowledgeASendThatADeletionThenRemoves(t *testing.T) {
	l := startLoopLab(t)
	l.run(l.ports[0], remoting.SendMessage, sample{body: "x"}, "Doomed")
	writes, resume := l.pauseWrites("topics.json")
	deletion := l.begin(remoting.DeleteTopicInBroker, sample{}, "Doomed")
	await.Until(t, "the write", func() bool { return writes.Load() > 0 })
	during := l.begin(remoting.SendMessage, sample{body: "x"}, "Doomed")
	l.wantHeld(deletion)
	resume()
	assert.Equal(t, await.Receive(t, "the deletion", deletion).Code, remoting.Success)
	assert.Equal(t, await.Receive(t, "the send", during).Code, remoting.TopicNotExist)

	assert.Equal(t, fieldOf(l.run(l.ports[0], remoting.SendMessage, sample{body: "x"}, "Doomed"), "queueOffset"), "0")
	assert.Equal(t, l.run(l.ports[1], remoting.GetRouteInfoByTopic, sample{}, "Doomed").Code, remoting.Success, "the new topic's route")
}
