package chaos

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/history"
	"github.com/wheelmq/wheelmq/test/ha/traffic"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// A client must be served within serviceLimit of a healthy majority. A Java client for remoting fetches its routes
// every 30 s, so it has routeLimit if its route does not name the master.
const (
	serviceLimit = 10 * time.Second
	routeLimit   = 35 * time.Second
)

// A client counts as served from the first of steadyCount messages that pass within steadyTime.
const (
	steadyCount = 10
	steadyTime  = 5 * time.Second
)

const (
	duringFault = "during the fault"
	afterRepair = "after the repair"
)

// clientsTopic takes the messages of the producers with default settings. The consumers read traffic.Topic, so
// that they do not depend on these producers.
const clientsTopic = "defaults"

// defaultClients are official clients with default settings that list all servers.
type defaultClients struct {
	names  []string
	output string
	// held are the clients that wait for a silent server in this round.
	held map[string]bool
	// dropped means that this server has lost its connections without a word. Its return does not free the clients.
	dropped bool
}

func (r *run) startClients() {
	c := wire.Dial(r.t, r.AwaitInSync().Addr)
	defer c.Close()
	c.MustCreateTopic(r.t, clientsTopic, 2)
	r.awaitCommand("send", clientsTopic, "the topic has a route")
	r.clients = &defaultClients{
		names: []string{"go-grpc-producer", "go-grpc-consumer"}, output: filepath.Join(r.Dir, "clients.log"),
		held: make(map[string]bool),
	}
	// These clients prefer the first endpoint.
	endpoints := r.Endpoints()
	r.random.Shuffle(len(endpoints), func(i, j int) { endpoints[i], endpoints[j] = endpoints[j], endpoints[i] })
	r.t.Log("the endpoints are", endpoints)
	args := []string{strings.Join(endpoints, ";"), clientsTopic, traffic.Topic}
	r.Client.Start(r.Dir, r.clients.output, slices.Concat([]string{"env", "rocketmq.client.logRoot=" + r.Dir, goClients("grpcclients")}, args)...)
	if r.shape.java {
		r.clients.names = append(r.clients.names,
			"java-grpc-producer", "java-grpc-consumer", "java-remoting-producer", "java-remoting-consumer")
		r.Client.Start("", r.clients.output, slices.Concat([]string{"java"}, peer.DefaultBrokerJVM, []string{
			"-Duser.home=" + r.Dir, "-cp", os.Getenv(classpathEnv), "Clients", strings.Join(r.NameServers(), ";"),
		}, args)...)
	}
	r.awaitClients()
}

// awaitClients waits until the producers send and the consumers have caught up.
func (r *run) awaitClients() {
	since := time.Now()
	r.Await("the clients with default settings", func() error {
		fresh := make(map[string]bool)
		for _, s := range r.load.Served(since) {
			fresh[s.ID] = true
		}
		served := r.servedSince(since, func(id string) bool { return fresh[id] })
		if len(served) < len(r.clients.names) {
			return fmt.Errorf("only these are served: %v", served)
		}
		return nil
	})
	clear(r.clients.held)
	r.clients.dropped = false
}

// noteSilence notes the clients that wait for a server which is about to fall silent. No other server can reach them, so
// only their own timeouts free them. Their waits are listed apart and have no limit.
func (r *run) noteSilence(n *group.Node, dropsConnections bool) {
	if r.clients == nil {
		return
	}
	r.clients.dropped = dropsConnections
	sockets := require.Value(exec.Command("ss", "--tcp", "--numeric", "--processes", "state", "established", "dst", n.IP).Output())(r.t)
	hold := func(program string, clients ...string) {
		if regexp.MustCompile(fmt.Sprintf(`:8081 +users:\(\(%q`, program)).Match(sockets) {
			for _, client := range clients {
				r.clients.held[client] = true
			}
		}
	}
	hold("grpcclients", "go-grpc-producer", "go-grpc-consumer")
	hold("java", "java-grpc-producer", "java-grpc-consumer")
	for client, known := range r.routesAt(time.Now()) {
		mustFetch := n == r.master || known.master != r.master.Addr
		losesFetch := mustFetch && strings.HasPrefix(known.nameServer, n.IP+":")
		pulls := client == "java-remoting-consumer" && known.master == n.Addr // each pull waits for 30 s
		r.clients.held[client] = losesFetch || pulls
	}
}

// measureService waits until every client is served, or is far beyond its limit. The majority is healthy from the first
// acknowledgement of a send that began after since.
func (r *run) measureService(phase string, since time.Time) {
	if r.clients == nil {
		return
	}
	if phase == afterRepair && !r.clients.dropped {
		clear(r.clients.held)
	}
	healthy := r.awaitAcknowledgement(since)
	// A fetch between the fault and the election still names the old master.
	before, after := r.routesAt(since), r.routesAt(healthy)
	limit := func(client string) time.Duration {
		return max(r.limit(before[client], since), r.limit(after[client], since))
	}
	all := func(string) bool { return true }
	served := r.servedSince(healthy, all)
	awaited := func(client string) bool {
		held := r.clients.held[client] && phase == duringFault
		return served[client].IsZero() && !held && time.Since(healthy) < limit(client)+2*serviceLimit
	}
	for slices.ContainsFunc(r.clients.names, awaited) {
		time.Sleep(500 * time.Millisecond)
		served = r.servedSince(healthy, all)
	}
	line := fmt.Sprintf("    %s: healthy after %.1f s; then", phase, healthy.Sub(since).Seconds())
	for _, client := range r.clients.names {
		wait := cmp.Or(served[client], time.Now()).Sub(healthy)
		family, _, _ := strings.Cut(r.round, ":")
		switch {
		case r.clients.held[client] && served[client].IsZero():
			r.report.Count("clients still held by a silent server "+phase, 1)
			continue
		case r.clients.held[client]:
			family = "held by a silent server"
			delete(r.clients.held, client)
		case wait > limit(client):
			r.report.Violate(history.Unserved, "%s waited %.1f s or more from %s, %s %q",
				client, wait.Seconds(), healthy.Format(history.TimeFormat), phase, r.round)
		}
		line += fmt.Sprintf(" %s %.1f", client, wait.Seconds())
		waits.add(fmt.Sprintf("%s, %s: %s", family, phase, client), wait)
	}
	r.t.Log(line)
	if phase == afterRepair {
		r.awaitClients()
	}
}

func (r *run) awaitAcknowledgement(since time.Time) (at time.Time) {
	r.Await("a healthy majority", func() error {
		var ok bool
		if at, ok = r.load.FirstAcknowledged(since); !ok {
			return errors.New("no broker acknowledges")
		}
		return nil
	})
	return at
}

// A route is what a Java client for remoting knows. It can be stale although the client is served, because a former
// master forwards sends and answers pulls.
type route struct{ master, nameServer string }

// noAddress stands in a route for an address that the client lacks.
const noAddress = "null"

// routesAt returns the routes that the clients had at a time.
func (r *run) routesAt(at time.Time) map[string]route {
	routes := make(map[string]route)
	for line := range strings.Lines(string(r.read(r.clients.output))) {
		words := strings.Fields(line)
		if len(words) == 5 && words[0] == "knows" && !millis(words[2]).After(at) {
			routes[words[1]] = route{master: words[3], nameServer: words[4]}
		}
	}
	return routes
}

// awaitNameServers waits until the clients have replaced the name servers that the last round took from them. They do so
// only at their next fetch, and try just one server then. If the next fault hit that one, they would lose a whole fetch.
func (r *run) awaitNameServers() {
	if r.clients == nil {
		return
	}
	r.Await("the clients' connections to name servers", func() error {
		for client, known := range r.routesAt(time.Now()) {
			if known.nameServer == noAddress {
				return fmt.Errorf("%s has none", client)
			}
		}
		return nil
	})
}

// limit returns how long a client with a route may wait. Clients for gRPC have the zero route.
func (r *run) limit(known route, since time.Time) time.Duration {
	elsewhere := func(s history.Send) bool { return s.Broker != known.master }
	if known != (route{}) && slices.ContainsFunc(r.load.Served(since), elsewhere) {
		return routeLimit
	}
	return serviceLimit
}

// servedSince returns from when each client was served steadily. It counts the sends that began after a time, and the
// later deliveries of chosen messages.
func (r *run) servedSince(since time.Time, chosen func(id string) bool) map[string]time.Time {
	events, served := make(map[string][]time.Time), make(map[string]time.Time)
	for line := range strings.Lines(string(r.read(r.clients.output))) {
		words := strings.Fields(line)
		if len(words) != 4 {
			continue
		}
		verb, client, at, last := words[0], words[1], millis(words[2]), words[3]
		sent := verb == "sent" && millis(last).After(since)
		got := verb == "got" && at.After(since) && chosen(last)
		if _, done := served[client]; done || (!sent && !got) {
			continue
		}
		times := append(events[client], at)
		events[client] = times
		if n := len(times); n >= steadyCount && at.Sub(times[n-steadyCount]) < steadyTime {
			served[client] = times[n-steadyCount]
		}
	}
	return served
}

// millis returns the time of a number, or 1970.
func millis(text string) time.Time {
	ms, _ := strconv.ParseInt(text, 10, 64)
	return time.UnixMilli(ms)
}

// waits holds the times until clients were served, from all clusters.
var waits = waitTable{byCase: make(map[string][]time.Duration)}

type waitTable struct {
	mu     sync.Mutex
	byCase map[string][]time.Duration
}

func (w *waitTable) add(name string, wait time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.byCase[name] = append(w.byCase[name], wait)
}

func (w *waitTable) table() (text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(w.byCase)) {
		times := slices.Sorted(slices.Values(w.byCase[name]))
		text += fmt.Sprintf("\n%7d waits of %4.1f s in the median and %4.1f s at most: %s",
			len(times), times[len(times)/2].Seconds(), times[len(times)-1].Seconds(), name)
	}
	return text
}
