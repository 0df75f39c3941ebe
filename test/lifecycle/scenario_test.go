package lifecycle

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/peer"
)

// scenario is one event with its cluster and applications.
type scenario struct {
	t       *testing.T
	event   event
	cluster *group.Group
	masters []*group.Node // of the broker groups that have the topics
	apps    []*application
}

func newScenario(t *testing.T, e event, chosen []client) *scenario {
	s := &scenario{t: t, event: e}
	s.startCluster()
	nameServer := s.cluster.NameServer.Addr
	var proxy *peer.Proxy
	if slices.ContainsFunc(chosen, func(c client) bool { return c.grpc }) {
		proxy = peer.StartProxy(t, peer.TargetKind(), nameServer, nil)
	}
	for _, c := range chosen {
		server := nameServer
		if c.grpc {
			server = proxy.GRPCAddr
		}
		s.apps = append(s.apps, newApplication(t, c, server, s.cluster.Dir))
	}
	return s
}

// each takes all applications through a step at the same time.
func (s *scenario) each(step func(*application) error) {
	s.t.Helper()
	errs := make([]error, len(s.apps))
	await.Together(len(s.apps), func(i int) { errs[i] = step(s.apps[i]) })
	require.NoError(s.t, errors.Join(errs...))
}

func (s *scenario) streams() (all []*stream) {
	for _, a := range s.apps {
		all = append(all, a.streams...)
	}
	return all
}

// startTraffic lets the sends begin once all producers are up, so that they do not compete with starting JVMs.
func (s *scenario) startTraffic() {
	s.each((*application).startProducer)
	for _, a := range s.apps {
		a.startTraffic()
	}
}

// reachSteadyState starts applications that have run before, waits until messages flow, and begins to measure.
func (s *scenario) reachSteadyState() {
	s.createGroups()
	s.setQueues(queues, queues)
	s.sendToEachQueue(history)
	s.commitHistory()
	s.each(func(a *application) error { return a.scaleTo(a.instances()) })
	if s.apps[0].ownOffsets {
		s.awaitEachQueueRead() // a new broadcasting consumer skips the messages that were sent before it found its queues
	}
	s.startTraffic()
	for _, st := range lists.Where(s.streams(), func(st *stream) bool { return slices.Contains(st.kind.traffic, delayed) }) {
		s.awaitStream(st, "a delayed message", func(messages []message) bool {
			return slices.ContainsFunc(messages, func(m message) bool { return m.mode == delayed && m.deliveries > 0 })
		})
	}
	s.awaitEachQueueRead()
	for _, a := range s.apps {
		a.beginMeasuring()
	}
	s.t.Log("the event begins at", time.Now().Format(time.TimeOnly))
}

// awaitEachQueueRead sends probes until one has arrived from every queue. A new consumer group may skip the first ones.
func (s *scenario) awaitEachQueueRead() {
	var lastSent time.Time
	s.awaitStreams("a message from each queue", func(messages []message) bool {
		if time.Since(lastSent) > deployStep {
			s.sendToEachQueue(probe)
			lastSent = time.Now()
		}
		arrived := lists.Where(messages, func(m message) bool { return m.mode == probe && m.deliveries > 0 })
		return len(lists.Tally(arrived, func(m message) int { return m.key })) == queues*len(s.masters)
	})
}

func (s *scenario) awaitStreams(what string, done func([]message) bool) {
	s.t.Helper()
	for _, st := range s.streams() {
		s.awaitStream(st, what, done)
	}
}

func (s *scenario) awaitStream(st *stream, what string, done func([]message) bool) {
	s.t.Helper()
	s.cluster.Await(what, func() error {
		if !done(st.snapshot()) {
			return fmt.Errorf("%s still waits", st.topic)
		}
		return nil
	})
}

// finish stops the traffic, waits for the outstanding messages and counts.
func (s *scenario) finish() []cell {
	s.each((*application).stopTraffic)
	// The longest known wait is RocketMQ's 120 s for the messages of a crashed gRPC consumer.
	deadline := time.Now().Add(await.Scaled(150 * time.Second))
	incomplete := func(st *stream) bool { return count(st.snapshot(), st.window).lost > 0 }
	for slices.ContainsFunc(s.streams(), incomplete) && time.Now().Before(deadline) {
		time.Sleep(time.Second)
	}
	for _, a := range s.apps {
		for _, p := range a.consumers {
			assert.NoError(s.t, p.checkRunning())
		}
	}
	return lists.Map(s.streams(), func(st *stream) cell {
		return cell{event: s.event.name, topic: st.topic, result: count(st.snapshot(), st.window)}
	})
}
