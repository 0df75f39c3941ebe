package namesrv

import (
	"maps"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/remoting"
)

// maxOutageTopics bounds the topics that a name server remembers for all groups without a master.
const maxOutageTopics = 200_000

// outage is what a broker group had at the loss of its master. The record lets a proxy keep each ordered message in the same
// queue, even if the proxy has never seen the route.
type outage struct {
	sinceMs int64
	cluster string
	queues  map[string]int32 // the writable ones, by topic
}

// beginOutage notes that the group of b has no master, unless that is known. The caller holds mu.
func (t *Table) beginOutage(b *broker) {
	if t.outages[b.BrokerName] != nil || len(t.outages) >= maxAbsent {
		return
	}
	room := maxOutageTopics
	for _, other := range t.outages {
		room -= len(other.queues)
	}
	o := &outage{sinceMs: t.nowMs(), cluster: b.ClusterName, queues: make(map[string]int32)}
	forgotten := 0
	for topic, shares := range t.topics {
		switch share := shares[b.BrokerName]; {
		case share.Perm&permWrite == 0:
		case len(o.queues) < room:
			o.queues[topic] = share.WriteQueueNums
		default:
			forgotten++
		}
	}
	t.outages[b.BrokerName] = o
	if forgotten > 0 {
		t.log.WithFields(logrus.Fields{"broker": b.BrokerName, "topics": forgotten, "limit": maxOutageTopics}).
			Warn("too many topics are without a master; the message groups of some move to other queues, which can break their order")
	}
}

// NoteListening says that brokers can reach the name server from now on. It cannot have seen earlier outages.
func (s *Server) NoteListening() {
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	s.table.listening = true
	s.table.startedMs = s.table.nowMs()
}

// routeWithOutages reads both at one moment, so that a group that comes or goes is in one of them.
func (t *Table) routeWithOutages(topic string, advertise Advertise) (remoting.TopicRouteData, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	route, ok := t.route(topic, advertise)
	route.Outages, route.WatchedMs = t.outagesOf(topic), max(t.nowMs()-t.startedMs, 1)
	route.Forgotten = slices.Clone(t.forgotten)
	return route, ok
}

// outagesOf returns the groups that took a topic's messages until they lost their master. The caller holds mu.
func (t *Table) outagesOf(topic string) (list []remoting.Outage) {
	for _, name := range slices.Sorted(maps.Keys(t.outages)) {
		if o := t.outages[name]; o.queues[topic] > 0 {
			list = append(list, remoting.Outage{BrokerName: name, WriteQueueNums: o.queues[topic], AgeMs: t.nowMs() - o.sinceMs})
		}
	}
	return list
}
