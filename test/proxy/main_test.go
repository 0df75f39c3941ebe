package proxy

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/proxy/clients"
	"github.com/wheelmq/wheelmq/test/suite"
)

// parallel is how many tests run at the same time: they wait far more than they compute.
const parallel = "256"

func TestMain(m *testing.M) {
	flag.Parse()
	if err := flag.Set("test.parallel", parallel); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	os.Exit(m.Run())
}

// arrangement is a broker and the proxy in front of it.
type arrangement struct {
	name   string
	broker string // peer.Ours or peer.Real
	proxy  string // likewise; empty for the broker's own gRPC port
	// quick selects the clients of a default run.
	quick   func(clients.Client) bool
	virtual bool // the broker has a virtual clock
}

var (
	builtIn   = arrangement{name: "built-in", broker: peer.Ours, quick: usual}
	ownProxy  = arrangement{name: "own-proxy", broker: peer.Real, proxy: peer.Ours, quick: newestJavaOrGo}
	javaProxy = arrangement{name: "java-proxy", broker: peer.TargetKind(), proxy: peer.Real, quick: newestJavaOrGo}
)

// usual leaves out the Rust client, which takes minutes to compile, and under -short all but two.
func usual(c clients.Client) bool {
	return c.Language != clients.Rust && (!testing.Short() || newestJavaOrGo(c))
}

func newestGo(c clients.Client) bool { return c == clients.Newest(clients.Go) }

func newestJavaOrGo(c clients.Client) bool {
	return c == clients.Newest(clients.Java) || c == clients.Newest(clients.Go)
}

// lab is a running arrangement.
type lab struct {
	arrangement
	target   *peer.Target
	endpoint string
	certFile string              // turns on TLS in the clients
	admin    clients.Credentials // for creating topics and groups

	// making serializes the creation of topics: the real broker is slow with many at once.
	making sync.Mutex
}

var (
	// running bounds the client processes, creating the producers and consumers that start at once.
	running  = make(chan struct{}, 6)
	creating = make(chan struct{}, 24)
)

// start starts the servers, the broker with further keys.
func (a arrangement) start(t *testing.T, further map[string]string) *lab {
	t.Helper()
	if peer.TargetKind() == peer.Real && a.proxy != peer.Real {
		t.Skip("this arrangement is not RocketMQ alone")
	}
	if a.broker == peer.Real || a.proxy == peer.Real {
		suite.Nightly(t)
	}
	// The defaults, 10 s, 5 s and 20 s, would slow the scenarios down.
	limits := map[string]string{
		"minInvisibleTimeMillsForRecv": "1000", "grpcClientConsumerMinLongPollingTimeoutMillis": "1000",
		"grpcClientConsumerMaxLongPollingTimeoutMillis": fmt.Sprint(pollTime.Milliseconds()),
	}
	conf := map[string]string{
		"recallMessageEnable": "true", "enablePropertyFilter": "true",
		// The real broker may check a transaction that ended up to three seconds ago.
		"transactionTimeOut": "5000", "transactionCheckInterval": "5000",
	}
	maps.Copy(conf, further)
	if a.proxy == "" {
		maps.Copy(conf, limits)
	}
	l := &lab{arrangement: a}
	if a.virtual {
		l.target = peer.StartTimed(t, conf)
	} else {
		l.target = peer.StartKind(t, a.broker, conf)
	}
	l.endpoint = l.target.GRPCAddr
	if a.proxy != "" {
		l.endpoint = peer.StartProxy(t, a.proxy, l.target.NameServerAddr, limits).GRPCAddr
	}
	return l
}

// eachClient runs a parallel subtest for each client of this run.
func (a arrangement) eachClient(t *testing.T, test func(*testing.T, clients.Client)) {
	for _, client := range clients.All {
		if a.quick(client) || os.Getenv("WHEELMQ_GRPC_CLIENTS") == "all" {
			t.Run(client.String(), func(t *testing.T) {
				t.Parallel()
				test(t, client)
			})
		}
	}
}

// program is a client's process and the events that it has reported.
type program struct {
	*clients.Process
	client clients.Client

	mu     sync.Mutex
	events map[string][]clients.Message // by the name of the producer or consumer
}

func (l *lab) program(t *testing.T, client clients.Client) *program {
	t.Helper()
	peer.RequireTools(t, client.Tools()...)
	running <- struct{}{}
	t.Cleanup(func() { <-running })
	p := &program{client: client, events: make(map[string][]clients.Message)}
	options := clients.Options{Endpoint: l.endpoint, CertFile: l.certFile, Home: peer.HomeDir(t), OnEvent: p.record}
	if client.Language == clients.Node && l.certFile != "" { // Node.js rejects an IP address as the TLS server name
		options.Endpoint = strings.Replace(l.endpoint, peer.Loopback, "localhost", 1)
	}
	p.Process = require.Value(client.Start(t.Context(), options))(t)
	t.Cleanup(func() {
		if t.Failed() && p.Printed() != "" {
			t.Logf("the client printed:\n%s", peer.LastLines(p.Printed()))
		}
		p.Kill()
	})
	return p
}

func (p *program) record(r *clients.Reply) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.events[r.Client] = append(p.events[r.Client], r.Messages...)
}

// seen returns the messages that a listener or a transaction checker has been called with.
func (p *program) seen(name string) []clients.Message {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.events[name])
}

// TestClients runs every scenario that a client's library supports, in every arrangement.
func TestClients(t *testing.T) {
	t.Parallel()
	for _, a := range []arrangement{builtIn, ownProxy, javaProxy} {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			a.eachClient(t, a.start(t, nil).play)
		})
	}
}

func (l *lab) play(t *testing.T, client clients.Client) {
	further := timedScenarios
	if l.proxy == "" {
		further = liteScenarios // TestKilled plays the timed ones
	}
	l.playEach(t, l.program(t, client), slices.Concat(scenarios, further))
}

func (l *lab) playEach(t *testing.T, p *program, played []scenario) {
	for _, s := range played {
		if p.client.Supports(s.needs) {
			t.Run(s.name, func(t *testing.T) {
				if !l.virtual {
					t.Parallel()
				}
				s.play(newStage(t, l, p))
			})
		}
	}
}
