package ha

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/history"
	"github.com/wheelmq/wheelmq/test/ha/traffic"
	"github.com/wheelmq/wheelmq/test/peer"
)

var outages = []struct {
	name  string
	begin func(g *group.Group, master *group.Node)
}{
	{"frozen", func(_ *group.Group, master *group.Node) { master.Freeze() }},
	{"cut off", func(g *group.Group, master *group.Node) {
		g.Cut(master.Host, append(group.Hosts(group.Without(g.Nodes(), master)...), g.Client)...)
	}},
	{"killed", func(_ *group.Group, master *group.Node) { master.Kill() }},
	{"killed, restarted after 1 s", func(_ *group.Group, master *group.Node) {
		master.Kill()
		time.Sleep(time.Second)
		master.Start()
	}},
}

// TestFailoverTimes prints how long a group of three brokers with default settings serves no sends. It asserts no
// time.
func TestFailoverTimes(t *testing.T) {
	requireJava(t)
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer table.Flush()
	fmt.Fprintln(table, "group\tmaster\tseconds without sends\tJava producer\twith pollNameServerInterval=1000")
	for _, name := range []string{peer.Ours, peer.Ours + "-masterRelay", peer.Real} {
		for _, outage := range outages {
			// Each outage gets a new group, since RocketMQ's former master does not always return to the in-sync set.
			t.Run(name+"/"+outage.name, func(t *testing.T) {
				kind, _, relay := strings.Cut(name, "-")
				g := group.Start(t, group.Options{NameServer: kind, Controllers: 1, Relay: relay})
				g.StartBrokers(nil, traffic.SetUp(t), kind, kind, kind)
				gaps := measure(g, startClients(t, g), outage.begin)
				fmt.Fprintf(table, "%s\t%s\t%.2f\t%.2f\t%.2f\n", name, outage.name, gaps[0].Seconds(), gaps[1].Seconds(), gaps[2].Seconds())
			})
		}
	}
}

// client returns the times at which a producer got SEND_OK, from a time on.
type client func(since time.Time) []time.Time

// measure returns the longest time between two acknowledgements of each client around an outage.
func measure(g *group.Group, clients []client, begin func(*group.Group, *group.Node)) (gaps []time.Duration) {
	master, since := g.AwaitInSync(), time.Now()
	awaitClients(g, clients)
	begin(g, master)
	awaitClients(g, clients)
	for _, c := range clients {
		var gap time.Duration
		for i, times := 1, c(since); i < len(times); i++ {
			gap = max(gap, times[i].Sub(times[i-1]))
		}
		gaps = append(gaps, gap)
	}
	master.Thaw()
	return gaps
}

func awaitClients(g *group.Group, clients []client) {
	since := time.Now()
	g.Await("sends of every producer", func() error {
		if slices.ContainsFunc(clients, func(c client) bool { return len(c(since)) < 20 }) {
			return errors.New("one of them is not served")
		}
		return nil
	})
}

// startClients starts producers that follow the route at once, every 30 s and every second.
func startClients(t *testing.T, g *group.Group) []client {
	t.Helper()
	load := traffic.Start(t, g, traffic.Options{PlainOnly: true})
	prompt := func(since time.Time) []time.Time {
		return lists.Map(load.Served(since), func(s history.Send) time.Time { return s.Ended })
	}
	classpath := require.Value(peer.Classpath(t.Context()))(t)
	output := filepath.Join(g.Dir, "producers.log")
	g.Client.Start("", output, slices.Concat([]string{"java"}, peer.DefaultBrokerJVM, []string{
		"-Duser.home=" + g.Dir, "-cp", classpath, "testdata/Producers.java", g.NameServer.Addr, traffic.Topic,
	})...)
	return []client{prompt, javaClient(t, output, "default"), javaClient(t, output, "polling")}
}

func javaClient(t *testing.T, output, name string) client {
	return func(since time.Time) (times []time.Time) {
		text := require.Value(os.ReadFile(output))(t)
		for _, line := range slices.Backward(strings.Split(string(text), "\n")) {
			var began, ended int64
			if _, err := fmt.Sscanf(line, name+" %d %d", &began, &ended); err != nil {
				continue
			}
			if began <= since.UnixMilli() {
				break
			}
			times = append(times, time.UnixMilli(ended))
		}
		slices.Reverse(times)
		return times
	}
}
