package chaos

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/history"
	"github.com/wheelmq/wheelmq/test/ha/traffic"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// A client must be served within serviceLimit of a healthy majority. A Java client for remoting fetches its routes
// every 30 s, so it has routeLimit if the master has changed.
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
}

func (r *run) startClients() {
	c := wire.Dial(r.t, r.AwaitInSync().Addr)
	defer c.Close()
	c.MustCreateTopic(r.t, clientsTopic, 2)
	r.awaitCommand("send", clientsTopic, "the topic has a route")
	r.clients = &defaultClients{names: []string{"go-grpc-producer", "go-grpc-consumer"}, output: filepath.Join(r.Dir, "clients.log")}
	// These clients prefer the first endpoint.
	endpoints := r.Endpoints()
	r.random.Shuffle(len(endpoints), func(i, j int) { endpoints[i], endpoints[j] = endpoints[j], endpoints[i] })
	r.t.Log("the endpoints are", endpoints)
	args := []string{strings.Join(endpoints, ";"), clientsTopic, traffic.Topic}
	r.Client.Start(r.Dir, r.clients.output, slices.Concat([]string{"env", "user.home=" + r.Dir, os.Getenv(goClientsEnv)}, args)...)
	if r.shape.java {
		r.clients.names = append(r.clients.names,
			"java-grpc-producer", "java-grpc-consumer", "java-remoting-producer", "java-remoting-consumer")
		r.Client.Start("", r.clients.output, slices.Concat([]string{"java"}, peer.DefaultBrokerJVM, []string{
			"-Duser.home=" + r.Dir, "-cp", os.Getenv(classpathEnv), "Clients", strings.Join(r.NameServers(), ";"),
		}, args)...)
	}
	since := time.Now()
	r.Await("the clients with default settings", func() error {
		if served := r.servedSince(since); len(served) < len(r.clients.names) {
			return fmt.Errorf("only these are served: %v", served)
		}
		return nil
	})
}

// measureService waits until every client is served, or is far beyond its limit. The majority is healthy from the first
// acknowledgement of a send that began after since.
func (r *run) measureService(phase string, since time.Time, formerMaster *group.Node) {
	if r.clients == nil {
		return
	}
	var healthy time.Time
	r.Await("a healthy majority", func() error {
		var ok bool
		if healthy, ok = r.load.FirstAcknowledged(since); !ok {
			return errors.New("no broker acknowledges")
		}
		return nil
	})
	patience := 2 * serviceLimit
	if r.shape.java {
		patience = 2 * routeLimit
	}
	served := r.servedSince(healthy)
	for len(served) < len(r.clients.names) && time.Since(healthy) < patience {
		time.Sleep(500 * time.Millisecond)
		served = r.servedSince(healthy)
	}
	moved := slices.ContainsFunc(r.load.Served(since), func(s history.Send) bool { return s.Broker != formerMaster.Addr })
	line := fmt.Sprintf("    %s: healthy after %.1f s; then", phase, healthy.Sub(since).Seconds())
	for _, client := range r.clients.names {
		wait, limit := patience, serviceLimit
		if at, ok := served[client]; ok {
			wait = at.Sub(healthy)
		}
		if moved && strings.HasPrefix(client, "java-remoting") {
			limit = routeLimit
		}
		line += fmt.Sprintf(" %s %.1f", client, wait.Seconds())
		family, _, _ := strings.Cut(r.round, ":")
		waits.add(fmt.Sprintf("%s, %s: %s", family, phase, client), wait)
		if wait > limit {
			r.report.Violate(history.Unserved, "%s waited %.1f s or more from %s, %s %q",
				client, wait.Seconds(), healthy.Format(history.TimeFormat), phase, r.round)
		}
	}
	r.t.Log(line)
}

// servedSince returns from when each client was served steadily. Only messages that were sent after a time count.
func (r *run) servedSince(since time.Time) map[string]time.Time {
	fresh := make(map[string]bool)
	for _, s := range r.load.Served(since) {
		fresh[s.ID] = true
	}
	events, served := make(map[string][]time.Time), make(map[string]time.Time)
	for line := range strings.Lines(string(r.read(r.clients.output))) {
		words := strings.Fields(line)
		if len(words) != 4 {
			continue
		}
		verb, client, last := words[0], words[1], words[3]
		sent := verb == "sent" && millis(last).After(since)
		got := verb == "got" && fresh[last]
		if _, done := served[client]; done || (!sent && !got) {
			continue
		}
		times := append(events[client], millis(words[2]))
		events[client] = times
		if n := len(times); n >= steadyCount && times[n-1].Sub(times[n-steadyCount]) < steadyTime {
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
