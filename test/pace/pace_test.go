package pace

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/proxy/clients"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

func TestClients_KeepToALimitAndToPauses(t *testing.T) {
	peer.RequireJava(t)
	// Java's pop consumer drops a message whose pop time is a minute behind its own clock, and the virtual clock stands.
	tomorrow := time.Now().Add(24 * time.Hour).Format(time.RFC3339)
	l := newLab(t, peer.StartVirtualAt(t, peer.HomeDir(t), nil, tomorrow))
	l.takeOneMemberOut()
	l.limitAfterAPause()
}

func (l *lab) takeOneMemberOut() {
	paused := make(map[string]string)
	for _, group := range limited {
		g := require.JSON[struct{ Members []struct{ ClientID string } }](l, l.command("groups", group, "--json"))
		paused[group] = g.Members[0].ClientID
		l.command("groups", "pause", group, "--member", paused[group])
	}
	sent := l.sendToAll("alone", 10)
	for _, group := range limited {
		l.await("the other member of "+group, func() bool {
			messages, _ := l.seen(group, "alone")
			return messages == sent
		})
		_, members := l.seen(group, "alone")
		assert.Equal(l, len(members), 1, "the paused member of %s has received messages", group)
		l.command("groups", "resume", group, "--member", paused[group])
	}
	l.awaitMembers()
}

func (l *lab) limitAfterAPause() {
	const perSecond, seconds = 200, 4
	const burst = perSecond*8/100 + 1
	before := make(map[string]int)
	for _, group := range limited {
		before[group] = l.total(group)
		l.command("groups", "create", group, "--set", fmt.Sprint("max.receive.tps=", perSecond))
		l.command("groups", "pause", group, "--until", "+10s")
	}
	sent := l.sendToAll("peak", 2*perSecond*seconds/queues)
	l.await("the group without a limit", func() bool { return len(l.receipts(free, "peak")) >= sent })
	for _, group := range limited {
		l.await("a held poll of "+group, func() bool { return l.heldPolls(group) > 0 })
		assert.AtMost(l, len(l.receipts(group, "peak")), 0, "%s is paused and has received this many messages", group)
	}
	l.brokers[0].Advance(l, 10*time.Second)
	for second := 1; second <= seconds; second++ {
		l.brokers[0].Advance(l, time.Second)
		for _, group := range limited {
			// Probes that the last rebalance has repeated take their turns too, and a client may drop some of them.
			least := before[group] + second*perSecond - perSecond/2
			l.await(fmt.Sprint("second ", second, " of ", group), func() bool { return l.total(group) >= least })
		}
		for _, group := range limited {
			n := len(l.receipts(group, "peak"))
			assert.AtMost(l, n, second*perSecond+burst, "%s has this many messages after %d s", group, second)
		}
	}
	for _, group := range limited {
		l.command("groups", "create", group, "--unset", "max.receive.tps")
		l.await("the rest for "+group, func() bool {
			messages, _ := l.seen(group, "peak")
			return messages == sent
		})
	}
}

const (
	topic  = "reminders"
	queues = 4
	free   = "free-push" // the group without a limit
	goPush = "go-push"
)

var patience = await.Scaled(3 * time.Minute)

var (
	javaGroups = []string{"java-push", "java-pop", "java-ordered", "java-grpc"}
	limited    = append([]string{goPush}, javaGroups...)
)

func TestMain(m *testing.M) {
	goclient.Quiet()
	m.Run()
}

// lab has brokers and two members of each group.
type lab struct {
	*testing.T
	brokers []*peer.Target
	conns   []*wire.Conn

	mu  sync.Mutex
	got map[[2]string][]receipt // by group and batch
}

// A receipt is one delivery of a message, whose body is "batch:number".
type receipt struct {
	member, number string
	atMs           int64
}

func newLab(t *testing.T, brokers ...*peer.Target) *lab {
	l := &lab{T: t, brokers: brokers, got: make(map[[2]string][]receipt)}
	for _, b := range brokers {
		c := wire.Dial(t, b.BrokerAddr)
		c.MustCreateTopic(t, topic, queues)
		for _, group := range append([]string{free}, limited...) {
			c.MustCreateGroup(t, wire.Group{Name: group, RetryMax: 16})
		}
		mode := fmt.Appendf(nil, `{"topic":%q,"consumerGroup":"java-pop","mode":"POP","popShareQueueNum":0}`, topic)
		c.Call(t, wire.SetMessageRequestMode, nil, mode).Must(t)
	}
	nameServer := wire.Dial(t, brokers[0].NameServerAddr)
	l.await("the route", func() bool {
		route, _ := nameServer.Route(t, topic)
		return len(route.Queues) == len(brokers)
	})
	l.startJava()
	for _, b := range brokers { // a broker would have closed a connection that was idle while Java compiled
		l.conns = append(l.conns, wire.Dial(t, b.BrokerAddr))
	}
	for _, member := range []string{"one", "two"} {
		goclient.Consumer(t, brokers[0].NameServerAddr, goPush, topic, func(m *primitive.MessageExt) consumer.ConsumeResult {
			l.note(goPush, member, time.Now().UnixMilli(), string(m.Body))
			return consumer.ConsumeSuccess
		})
	}
	l.awaitMembers()
	return l
}

func (l *lab) await(what string, holds func() bool) {
	l.Helper()
	suite.Eventually(l, patience, what, holds)
}

// serverJar matches the jars whose logging configurations would slow the start of a client.
var serverJar = regexp.MustCompile(`rocketmq-(broker|namesrv|controller|tools)-`)

func (l *lab) startJava() {
	remoting := require.Value(peer.Classpath(l.Context()))(l)
	grpc := require.Value(clients.Newest(clients.Java).Classpath(l.Context()))(l)
	classpath := strings.Join(slices.DeleteFunc(filepath.SplitList(grpc+":"+remoting), serverJar.MatchString), ":")
	source := filepath.Join(peer.ModuleDir(), "pace", "testdata", "Consumers.java")
	classes := l.TempDir()
	javac := exec.Command("javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", classpath, "-d", classes, source)
	if output, err := javac.CombinedOutput(); err != nil {
		l.Fatalf("javac: %v: %s", err, output)
	}
	first := l.brokers[0]
	cmd := peer.JavaClient(context.Background(), l.TempDir(), classes+":"+classpath, append([]string{
		"Consumers", first.NameServerAddr, first.GRPCAddr, topic, free,
	}, javaGroups...)...)
	cmd.Stderr = os.Stderr
	input := require.Value(cmd.StdinPipe())(l)
	output := require.Value(cmd.StdoutPipe())(l)
	require.NoError(l, cmd.Start())
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			if f := strings.Fields(lines.Text()); len(f) == 5 && f[0] == "got" {
				at, _ := strconv.ParseInt(f[3], 10, 64)
				l.note(f[1], f[2], at, f[4])
			}
		}
	})
	l.Cleanup(func() {
		_ = input.Close() // the program ends with it
		reading.Wait()
		require.NoError(l, cmd.Wait())
	})
}

func (l *lab) note(group, member string, atMs int64, body string) {
	batch, number, _ := strings.Cut(body, ":")
	l.mu.Lock()
	defer l.mu.Unlock()
	key := [2]string{group, batch}
	l.got[key] = append(l.got[key], receipt{member, number, atMs})
}

func (l *lab) receipts(group, batch string) []receipt {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clip(l.got[[2]string{group, batch}])
}

// total counts a group's receipts of all batches.
func (l *lab) total(group string) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, receipts := range l.got {
		if key[0] == group {
			n += len(receipts)
		}
	}
	return n
}

// seen returns how many different messages of a batch a group has, and which members have got them.
func (l *lab) seen(group, batch string) (messages int, members map[string]bool) {
	numbers, members := make(map[string]bool), make(map[string]bool)
	for _, r := range l.receipts(group, batch) {
		numbers[r.number], members[r.member] = true, true
	}
	return len(numbers), members
}

// sendToAll sends n messages to each queue, and returns their number.
func (l *lab) sendToAll(batch string, n int) (sent int) {
	for _, c := range l.conns {
		for i := range n * queues {
			c.MustSend(l, wire.Send{Topic: topic, QueueID: i % queues, Body: fmt.Appendf(nil, "%s:%d", batch, sent)})
			sent++
		}
	}
	return sent
}

// awaitMembers sends batches until each group gets one whole, with both of its members.
func (l *lab) awaitMembers() {
	waiting := append([]string{free}, limited...)
	for pause := 200 * time.Millisecond; len(waiting) > 0; pause += pause / 8 { // a busy machine needs longer for a batch
		require.AtMost(l, pause, patience/4, "%v do not consume with both members", waiting)
		batch := suite.Name(l, "probe")
		sent := l.sendToAll(batch, 2)
		time.Sleep(pause)
		waiting = slices.DeleteFunc(waiting, func(group string) bool {
			messages, members := l.seen(group, batch)
			return messages == sent && len(members) == 2
		})
	}
}

func (l *lab) command(args ...string) string {
	l.Helper()
	return peer.MustRun(l, append(args, "--timeout", await.Request.String(), "-n", l.brokers[0].NameServerAddr)...)
}

// heldPolls returns how many polls of a group the first broker has held back.
func (l *lab) heldPolls(group string) int {
	n, _ := peer.Metric(l, l.brokers[0].HTTPAddr, "wheelmq_group_held_polls_total", `consumer_group="`+group+`"`)
	return int(n)
}
