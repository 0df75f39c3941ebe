package namesrv

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/recent"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	// A client that has a route sends its broker a heartbeat every 30 seconds, so one has arrived after strandedMs.
	strandedMs = 45_000
	// quotedHosts bounds the hosts in a finding.
	quotedHosts = 3
)

var (
	loopbackLookupLimits = recent.Limits{GapMs: 100_000, Keys: maxUnrouted}
	// Far more heartbeats than lookups are kept. A full table therefore has a surplus, which suppresses the finding.
	heartbeatLimits = recent.Limits{GapMs: 100_000, Keys: 16 * maxUnrouted}
)

// loopbackRoutes detects clients on other hosts that are given a loopback address for the broker of this process, and never arrive
// there. The address alone proves nothing: it is right behind a mapped port or an SSH tunnel.
type loopbackRoutes struct {
	mu         sync.Mutex // guards the fields below
	local      remoting.BrokerIdentity
	lookups    recent.Table[uint64, loopbackLookup] // by connection to the name server
	heartbeats recent.Table[uint64, remoting.Conn]  // by connection to the broker
}

type loopbackLookup struct {
	conn        remoting.Conn
	given       string
	application bool // it has looked up an application's topic
}

// hostOf returns a client's address, or the zero address if the client is on this machine.
func hostOf(conn remoting.Conn) netip.Addr {
	if host := conn.RemoteAddr().Addr().Unmap(); !host.IsLoopback() && host != conn.LocalAddr().Addr().Unmap() {
		return host
	}
	return netip.Addr{}
}

// leadsToOwnHost reports whether a client that dials addr connects to its own machine.
func leadsToOwnHost(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && (config.IsLoopback(host) || host == "0.0.0.0" || host == "::")
}

func (l *loopbackRoutes) setLocal(id remoting.BrokerIdentity) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.local = id
}

// note records the route that a client is given. Only a master counts, because producers send no heartbeats to slaves.
func (l *loopbackRoutes) note(conn remoting.Conn, topic string, route *remoting.TopicRouteData, nowMs int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range route.BrokerDatas {
		if b.BrokerName != l.local.BrokerName || l.local.BrokerID != 0 || !leadsToOwnHost(b.BrokerAddrs[0]) {
			continue
		}
		if s := l.lookups.Note(conn.ID(), nowMs, loopbackLookupLimits); s != nil {
			s.Value = loopbackLookup{conn, b.BrokerAddrs[0], s.Value.application || isApplicationTopic(topic)}
		}
	}
}

// NoteHeartbeat tells the name server that a client has reached the broker of this process. It does not block.
func (s *Server) NoteHeartbeat(conn remoting.Conn) {
	if conn.ID() == remoting.LocalConnID {
		return
	}
	l := &s.loopback
	l.mu.Lock()
	defer l.mu.Unlock()
	if series := l.heartbeats.Note(conn.ID(), s.opts.WireClock.NowMillis(), heartbeatLimits); series != nil {
		series.Value = conn
	}
}

// stranded returns the hosts whose clients have not reached the broker, and an address that they were given. l.mu is held.
func (l *loopbackRoutes) stranded(nowMs int64) (hosts []string, given string) {
	reached, surplus := make(map[netip.Addr]bool), make(map[netip.Addr]int)
	for _, s := range l.heartbeats.All(nowMs) {
		host := hostOf(s.Value)
		reached[host] = true
		if !s.Value.Closed() {
			surplus[host]++
		}
	}
	for _, s := range l.lookups.All(nowMs) {
		if s.Value.conn.Closed() {
			continue
		}
		host := hostOf(s.Value.conn)
		surplus[host]--
		// A tool looks a route up once, and an application keeps refreshing it.
		if host.IsValid() && !reached[host] && s.Value.application && s.Count > 1 && nowMs-s.FirstMs >= strandedMs {
			hosts, given = append(hosts, host.String()), max(given, s.Value.given)
		}
	}
	for _, clients := range surplus {
		if clients > 0 { // a client reaches the broker from another address than the name server, as through a tunnel
			return nil, ""
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts), given
}

func (l *loopbackRoutes) findings(nowMs int64) []finding.Finding {
	l.mu.Lock()
	defer l.mu.Unlock()
	hosts, given := l.stranded(nowMs)
	if len(hosts) == 0 || l.local.BrokerID != 0 {
		return nil
	}
	f := finding.LoopbackRoute.Found(
		fmt.Sprintf("clients on other hosts are told that %s is at %s, which is their own machine, and they have not reached the broker",
			plaintext.Line(l.local.BrokerName), plaintext.Line(given)),
		"set brokerIP1, or advertise if it is set, to an address that these clients can reach, then restart the server; "+
			"for a container's published port, replace advertise with publishedAddress")
	f.Clusters = []string{l.local.ClusterName}
	return []finding.Finding{f.Quoting(strings.Join(hosts[:min(len(hosts), quotedHosts)], ", "))}
}
